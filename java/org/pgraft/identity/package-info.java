/**
 * The identity of this node, bound to its data directory, and the recorded directories of the other members.
 *
 * <p>Uses {@code common}. {@code bootstrap} has the handshake in which members compare identities.
 *
 * <p>Threads: any; the files are written under the monitor of {@link org.pgraft.identity.IdentityFiles}.
 *
 * <p>Start reading at {@link org.pgraft.identity.IdentityFiles}, after "Identity" in {@code docs/architecture.md}.
 */
package org.pgraft.identity;
