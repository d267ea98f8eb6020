package org.pgraft.worker.engine;

import org.pgraft.consensus.bootstrap.ExistingCluster;
import org.pgraft.consensus.membership.CredentialKeeper;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.node.tls.Credentials;

/**
 * How this node communicates with the others.
 *
 * @param port connections from the other nodes
 * @param clients connections to the other nodes
 * @param existing the cluster to which other nodes belong
 */
record Network(
        Credentials credentials,
        CredentialKeeper keeper,
        PeerPort port,
        PeerClients clients,
        ExistingCluster existing) {}
