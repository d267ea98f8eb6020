package org.pgraft.consensus.backup;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.membership.MemberRegistration;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.DetachedStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates a cluster with this node as the only member, with an empty store or from a backup.
 *
 * <p>Thread-safe: the group can be created only once. Backups are extracted on the executor of {@link Backups}.
 */
public final class ClusterInit {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterInit.class);

    private final String clusterId;
    private final Member self;
    private final RaftGroup raft;
    private final IdentityFiles identity;
    private final GroupStorage storage;
    private final MemberRegistration memberRegistration;
    private final Backups backups;

    public ClusterInit(
            Settings settings,
            RaftGroup raft,
            IdentityFiles identity,
            GroupStorage storage,
            MemberRegistration memberRegistration,
            Backups backups) {
        this.clusterId = settings.clusterId();
        this.self = new Member(settings.nodeId(), HostPort.format(settings.advertisedHost(), settings.port()));
        this.raft = raft;
        this.identity = identity;
        this.storage = storage;
        this.memberRegistration = memberRegistration;
        this.backups = backups;
    }

    /**
     * Whether this directory belonged to a member before, or was asked to join a cluster. It then cannot create a
     * cluster.
     */
    public boolean hasJoined() {
        return identity.identity().member() || raft.isOpen();
    }

    /** The error for requests while no Raft group, or no store, is open on this node. */
    public Failure notMember() {
        if (raft.isOpen()) {
            return Errors.installingSnapshot();
        }
        return identity.identity().member() ? Errors.noLongerMember() : Errors.notInitialized();
    }

    /**
     * Records durably that this node is a member, in case an earlier attempt failed. Returns an error response on
     * failure.
     */
    public Optional<ByteBuffer> confirm() {
        try {
            identity.becomeMember();
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(Responses.error(Errors.file(e)));
        }
    }

    /** Creates a cluster with an empty store. Blocks on the disk. */
    public CompletableFuture<Void> create() {
        return raft.create(List.of(self)).thenRun(memberRegistration::begin);
    }

    /** Creates a cluster from a backup. The response is one byte, or an error that says which step failed. */
    public CompletableFuture<ByteBuffer> restore(String path, BooleanSupplier expired) {
        return backups.work(() -> {
            final Path file = backups.paths().toRead(path);
            final Path staging = backups.staging();
            final BackupFacts facts = Backups.unpack(file, staging, expired).facts();
            requireOtherCluster(facts);
            requireUnusedDirectory();
            DetachedStore.prepareNewCluster(staging);
            storage.restore(DetachedStore.file(staging), facts.position(), self, List.of());
            LOG.warn(
                    "creating cluster \"{}\" from \"{}\", a backup of cluster \"{}\" by node {} at revision {}",
                    clusterId,
                    file,
                    facts.clusterId(),
                    facts.node(),
                    facts.revision());
            startRestored();
            return Responses.success();
        });
    }

    /**
     * Starts the restored group. Its files are complete, so this node is a member after a restart even if this fails.
     */
    private void startRestored() throws PgraftException {
        try {
            create().join();
        } catch (CompletionException e) {
            LOG.error("could not start the restored cluster", e);
            throw new PgraftException(Errors.wrongState(
                    "the backup was restored, but the cluster could not be started: " + e.getCause(),
                    "Restart the server."));
        }
    }

    /** Nodes of the old cluster must not mistake the new cluster for their own when they restart. */
    private void requireOtherCluster(BackupFacts facts) throws PgraftException {
        if (facts.clusterId().equals(clusterId)) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the backup belongs to cluster \"" + clusterId
                            + "\", and pgraft.cluster_id of this node has the same name",
                    "Nodes of the old cluster could connect to the new cluster.",
                    "Set pgraft.cluster_id to a new name on all nodes of the new cluster, and restart them.");
        }
    }

    private void requireUnusedDirectory() throws PgraftException {
        if (hasJoined() || storage.exists()) {
            throw new PgraftException(alreadyMember());
        }
    }

    /** The error for a restore on a node that already belongs to a cluster. */
    public static Failure alreadyMember() {
        return Errors.wrongState(
                "this node already belongs to a cluster",
                "Restore the backup on a server that has an empty pgraft directory and no file pgraft.identity in its"
                        + " data directory.");
    }
}
