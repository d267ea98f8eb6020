/**
 * Connections between members: messages, clients, the limits of the peer port, and reports of slow disks.
 *
 * <p>Uses {@code raft}, whose server opens the port, and {@code tls}.
 *
 * <p>Threads: gRPC's and Netty's. Nothing here blocks them. {@link org.pgraft.peer.SlowDisks#check} runs on the
 * engine's thread for slow work.
 *
 * <p>Start reading at {@link org.pgraft.peer.PeerMessage}, then {@link org.pgraft.peer.PeerService} and
 * {@link org.pgraft.peer.PeerClients}.
 */
package org.pgraft.peer;
