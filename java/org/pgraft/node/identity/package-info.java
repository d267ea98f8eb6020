/**
 * The identity of this node, bound to its data directory, and the recorded directories of the other members.
 *
 * <p>{@code bootstrap} has the handshake in which members compare identities.
 *
 * <p>Threads: any; the files are written under the monitor of {@link org.pgraft.node.identity.IdentityFiles}.
 *
 * <p>Start reading at {@link org.pgraft.node.identity.IdentityFiles}, after "Identity" in
 * {@code docs/developers/architecture/node.md}.
 */
package org.pgraft.node.identity;
