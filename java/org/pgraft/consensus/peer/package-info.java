/**
 * Connections between members: messages, clients, the limits of the peer port, and reports of slow disks.
 *
 * <p>Threads: an event loop for each direction, which nothing blocks, and a pool for the handlers of calls.
 * {@link org.pgraft.consensus.peer.SlowDisks#check} runs on the engine's thread for slow work.
 *
 * <p>Start reading at {@link org.pgraft.consensus.peer.PeerMessage}, then {@link org.pgraft.consensus.peer.PeerPort}
 * and {@link org.pgraft.consensus.peer.PeerClients}.
 */
package org.pgraft.consensus.peer;
