/**
 * Certificates and their expiry, private keys and tokens, and TLS on the peer port.
 *
 * <p>Threads: any. Files are read at start and on each reload of the settings.
 *
 * <p>Start reading at {@link org.pgraft.node.tls.Credentials}.
 */
package org.pgraft.node.tls;
