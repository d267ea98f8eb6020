package org.pgraft.consensus.ratis;

import java.io.File;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage.StartupOption;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.server.storage.RaftStorageImpl;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.StorageImplUtils;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.SizeInBytes;
import org.pgraft.consensus.bootstrap.StartFailure;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.ratis.storage.ClosedLog;
import org.pgraft.consensus.ratis.storage.ConfigurationFile;
import org.pgraft.consensus.ratis.storage.LastGoodCopy;
import org.pgraft.consensus.ratis.storage.SnapshotFiles;
import org.pgraft.consensus.ratis.storage.VoteFile;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.DiskError;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.LogPosition;

/**
 * The files of Ratis for this node's member of the group. They are written and synced in a staging directory. One
 * atomic rename then makes the node a member. After a crash before the rename, the node is not a member. After a crash
 * after it, the next start records the membership ({@link #confirm}). The configuration is part of the storage, so the
 * members can elect a leader before there is any log entry.
 *
 * <p>The monitor is held while a storage is created. Blocks on the disk.
 */
public final class GroupFiles implements GroupStorage {
    /**
     * How much a restore increases the term. Terms of the restored cluster must not overlap with later terms of the
     * original cluster, for example for clients that compare fencing tokens.
     */
    public static final long TERMS_SKIPPED = 1_000_000;

    /** Position at which the first leader of a group writes the configuration. */
    private static final LogPosition FIRST_ENTRY = new LogPosition(0, 0);

    private final Path target;
    private final Path staging;
    private final IdentityFiles identity;
    private final DirectorySync sync;
    private final Path root;

    /**
     * @param cluster id of the group
     * @param identity records that this node is a member, and the other members
     */
    public GroupFiles(DataDirectory files, UUID cluster, IdentityFiles identity, DirectorySync sync) {
        this.target = files.raft().resolve(cluster.toString());
        this.staging = files.snapshot();
        this.identity = identity;
        this.sync = sync;
        this.root = files.root();
    }

    @Override
    public boolean exists() {
        return Files.exists(VoteFile.in(current(target)));
    }

    /**
     * Ratis falls back to these members when a leader replaces the first entries of this log, because it then also
     * drops the configuration in the new entries.
     */
    @Override
    public List<Member> members() throws IOException {
        return addresses().entrySet().stream()
                .map(member -> new Member(member.getKey(), member.getValue()))
                .toList();
    }

    @Override
    public synchronized void confirm() throws IOException {
        if (exists() && !identity.identity().member()) {
            sync.sync(target.getParent());
            identity.rememberMembers(addresses(), id -> Optional.empty());
            identity.becomeMember();
        }
    }

    @Override
    public synchronized void create(List<Member> members) throws IOException {
        if (!exists()) {
            make(members, List.of(), FIRST_ENTRY, Optional.empty());
        } else if (!Set.copyOf(members()).equals(Set.copyOf(members))) {
            throw new FileAlreadyExistsException(
                    target.toString(), null, "the storage belongs to a group with other members");
        }
        sync.sync(target.getParent());
    }

    /** The files are the same as if Ratis had taken a snapshot and purged the log before it (Raft paper, section 7). */
    @Override
    public synchronized void restore(Path store, LogPosition at, Member self, List<Member> learners)
            throws IOException {
        make(List.of(self), learners, at, Optional.of(store));
    }

    private void make(List<Member> members, List<Member> learners, LogPosition at, Optional<Path> store)
            throws IOException {
        DurableFile.deleteContent(staging);
        final Path created = Files.createDirectory(staging.resolve(target.getFileName()));
        try (RaftStorageImpl storage = StorageImplUtils.newRaftStorage(
                created.toFile(), SizeInBytes.ZERO, StartupOption.FORMAT, CorruptionPolicy.EXCEPTION)) {
            storage.initialize();
            if (store.isPresent()) {
                storage.getMetadataFile().persist(RaftStorageMetadata.valueOf(at.term() + TERMS_SKIPPED, null));
                final RaftStorageDirectory directories = storage.getStorageDir();
                final File snapshot = new File(
                        directories.getStateMachineDir(),
                        SimpleStateMachineStorage.getSnapshotFileName(at.term(), at.index()));
                Files.move(store.get(), snapshot.toPath(), StandardCopyOption.ATOMIC_MOVE);
                MD5FileUtil.computeAndSaveMd5ForFile(snapshot);
            }
        }
        if (!members.isEmpty()) {
            ConfigurationFile.makeDurable(current(created), configuration(members, learners, at));
        }
        syncAll(created);
        sync.sync(staging);
        // Fails if the target directory exists and is not empty.
        Files.move(created, target, StandardCopyOption.ATOMIC_MOVE);
    }

    private static LogEntryProto configuration(List<Member> members, List<Member> learners, LogPosition at) {
        final RaftConfigurationProto.Builder configuration = RaftConfigurationProto.newBuilder();
        RatisPeers.peers(members).forEach(member -> configuration.addPeers(member.getRaftPeerProto()));
        RatisPeers.peers(learners).forEach(learner -> configuration.addListeners(learner.getRaftPeerProto()));
        return LogEntryProto.newBuilder()
                .setTerm(at.term())
                .setIndex(at.index())
                .setConfigurationEntry(configuration)
                .build();
    }

    private Map<Integer, String> addresses() throws IOException {
        return ConfigurationFile.members(current(target));
    }

    @Override
    public void requireVotes() throws EngineException {
        final Path current = current(target);
        final Path votes = VoteFile.in(current);
        try {
            VoteFile.restoreIfIncomplete(current, DirectorySync.FSYNC);
            LastGoodCopy.restoreIfEmpty(ConfigurationFile.in(current), DirectorySync.FSYNC);
            if (Files.exists(votes)) {
                VoteFile.read(current);
                return;
            }
        } catch (IOException e) {
            throw DiskError.of(e, root).orElseGet(() -> new EngineException(e.getMessage(), StartFailure.CORRUPTED, e));
        }
        throw new EngineException(
                "the Raft log of this server is lost: \"" + votes + "\" is missing", StartFailure.CORRUPTED);
    }

    @Override
    public Optional<Closed> readClosed() throws IOException {
        if (!Files.isDirectory(target)) {
            return Optional.empty();
        }
        // Not initialized and therefore not locked. It only locates the files.
        final RaftStorageImpl storage = StorageImplUtils.newRaftStorage(
                target.toFile(), SizeInBytes.ZERO, StartupOption.RECOVER, CorruptionPolicy.EXCEPTION);
        final SimpleStateMachineStorage snapshots = new SimpleStateMachineStorage();
        snapshots.init(storage);
        final TermIndex at = SnapshotFiles.requireWhole(snapshots.getLatestSnapshot());
        return Optional.of(new Closed(
                Optional.ofNullable(snapshots.getLatestSnapshot())
                        .map(latest -> latest.getFile().getPath()),
                new ClosedLog(storage, at.getIndex())));
    }

    /** The directory in which Ratis keeps vote, configuration and log. */
    private static Path current(Path group) {
        return group.resolve("current");
    }

    private static void syncAll(Path directory) throws IOException {
        final Path[] all;
        try (Stream<Path> found = Files.walk(directory)) {
            all = found.toArray(Path[]::new);
        }
        for (Path each : all) {
            DirectorySync.FSYNC.sync(each);
        }
    }
}
