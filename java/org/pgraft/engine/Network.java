package org.pgraft.engine;

import org.pgraft.bootstrap.ExistingCluster;
import org.pgraft.membership.CredentialKeeper;
import org.pgraft.peer.PeerClients;
import org.pgraft.peer.PeerServerLimits;
import org.pgraft.tls.Credentials;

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
