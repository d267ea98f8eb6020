package org.pgraft.worker.engine;

import org.pgraft.consensus.bootstrap.ExistingCluster;
import org.pgraft.consensus.membership.CredentialKeeper;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerServerLimits;
import org.pgraft.node.tls.Credentials;

/**
 * How this node communicates with the others.
 *
 * @param port limits of the peer port
 * @param clients connections to the other nodes
 * @param existing the cluster to which other nodes belong
 */
record Network(
        Credentials credentials,
        CredentialKeeper keeper,
        PeerServerLimits port,
        PeerClients clients,
        ExistingCluster existing) {}
