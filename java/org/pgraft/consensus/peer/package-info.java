/**
 * Connections between members: messages, clients, the limits of the peer port, and reports of slow disks.
 *
 * <p>Threads: gRPC's and Netty's. Nothing here blocks them. {@link org.pgraft.consensus.peer.SlowDisks#check} runs on
 * the engine's thread for slow work.
 *
 * <p>Start reading at {@link org.pgraft.consensus.peer.PeerMessage}, then {@link org.pgraft.consensus.peer.PeerService}
 * and {@link org.pgraft.consensus.peer.PeerClients}.
 */
package org.pgraft.consensus.peer;
