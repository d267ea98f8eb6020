package org.pgraft.worker.shmem;

import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.health.status.UnusedSlot;
import org.pgraft.database.localserver.HandOverSteps;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.ServerMaintenance;
import org.pgraft.database.prewarm.BufferPool;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.worker.shmem.Headers.PgraftBuffers;
import org.pgraft.worker.shmem.Headers.PgraftFailover;
import org.pgraft.worker.shmem.Headers.PgraftFailoverAction;
import org.pgraft.worker.shmem.Headers.PgraftGuard;
import org.pgraft.worker.shmem.Headers.PgraftLogicalSlots;
import org.pgraft.worker.shmem.Headers.PgraftMaintenance;
import org.pgraft.worker.shmem.Headers.PgraftMembership;
import org.pgraft.worker.shmem.Headers.PgraftPeerServer;
import org.pgraft.worker.shmem.Headers.PgraftProbeStep;
import org.pgraft.worker.shmem.Headers.PgraftReplayStall;
import org.pgraft.worker.shmem.Headers.PgraftServerProblem;
import org.pgraft.worker.shmem.Headers.PgraftServerRole;
import org.pgraft.worker.shmem.Headers.PgraftStandby;
import org.pgraft.worker.shmem.Headers.PgraftUserData;

/**
 * The interface to {@code native/failover}: what the PostgreSQL server does, and what it shall do
 * ({@code PgraftFailover} in {@code native/shmem/failover_page.h}).
 *
 * <p>One thread of the engine calls the methods, except {@link #check}, and {@link #renewLease}, {@link #serves},
 * {@link #servesWrites}, {@link #fencedCommits}, {@link #hasArchivingFailed} and {@link #explain}, which any thread may
 * call.
 */
public final class FailoverPage implements PostgresServer {
    /** A failover waits for changes of these fields. */
    private static final int[] PROGRESS = {
        PgraftFailover.KEPT_PROMISE,
        PgraftFailover.ENDED_EPOCH,
        PgraftFailover.ROLE,
        PgraftFailover.PROMOTABLE,
        PgraftFailover.TIMELINE,
        PgraftFailover.RECEIVING,
        PgraftFailover.QUORUM_APPLIED,
        PgraftFailover.STOPPING
    };

    /** These fields do not change on an idle server. */
    private static final int[] ACTIVITY = {
        PgraftFailover.WAL_END,
        PgraftFailover.RECEIVED_WAL,
        PgraftFailover.FLUSHED_WAL,
        PgraftFailover.UNARCHIVED_WAL,
        PgraftFailover.STANDBYS_COUNT,
        PgraftFailover.REPLAYING,
        PgraftFailover.READABLE,
        PgraftFailover.PROBLEM,
        PgraftFailover.LOGICAL_SLOTS + PgraftLogicalSlots.DIGEST,
        PgraftFailover.LOGICAL_SLOTS + PgraftLogicalSlots.LOCAL,
        PgraftFailover.MAINTENANCE + PgraftMaintenance.RESTART_PENDING
    };

    private final SharedMemory memory;
    private final int page;
    private volatile Obstacle certificateWarning = Obstacle.NONE;
    private volatile Obstacle secondCluster = Obstacle.NONE;
    private final Runnable wakeWorker;
    private final DatabaseCheckPage databases;
    private final OwnQueries queries;
    private volatile boolean comparesRequirements;
    private volatile Preloads ownPreloads = Preloads.NONE;
    private volatile Preloads primaryPreloads = Preloads.NONE;
    private CommitQuorum quorum;
    private String standbyNames = "";
    private String upstream = "";
    private String problems = "";
    private List<Peer> peers = List.of();
    private Membership membership;
    private volatile Runnable progressed = () -> {};
    private volatile BooleanSupplier active = () -> true;
    private long progress;
    private long activity;

    /** @param wakeWorker wakes the worker's main thread, which carries out the actions */
    public FailoverPage(SharedMemory memory, SharedLayout layout, Runnable wakeWorker) {
        this.memory = memory;
        this.page = layout.failover();
        this.wakeWorker = wakeWorker;
        this.databases = new DatabaseCheckPage(memory, page);
        this.queries = new OwnQueries(memory, page);
    }

    private long read(int offset) {
        return memory.read(page + offset);
    }

    private void write(int offset, long value) {
        memory.writeAndFence(page + offset, value);
    }

    @Override
    public ServerMaintenance maintenance() {
        return new MaintenancePage(memory, page + PgraftFailover.MAINTENANCE, wakeWorker);
    }

    @Override
    public BufferPool buffers() {
        final int at = PgraftFailover.BUFFERS;
        return new BufferPool(
                read(at + PgraftBuffers.DESCRIPTORS),
                (int) read(at + PgraftBuffers.DESCRIPTOR_SIZE),
                (int) read(at + PgraftBuffers.COUNT),
                (int) read(at + PgraftBuffers.BLOCK_SIZE),
                (int) read(at + PgraftBuffers.SEGMENT_BLOCKS),
                memory.readText(
                        page + at + PgraftBuffers.TABLESPACE_DIRECTORY, PgraftBuffers.TABLESPACE_DIRECTORY_LENGTH));
    }

    /** The queries of the engine. Any thread may call this. */
    public OwnQueries queries() {
        return queries;
    }

    @Override
    public Optional<ServerReport> report(ServerReport.Member member) {
        final long sequence = read(PgraftFailover.REPORT_SEQUENCE);
        if (sequence == 0 || sequence % 2 != 0) {
            return Optional.empty();
        }
        final long promised = read(PgraftFailover.PROMISED);
        final Role role = role();
        final WalEnd end = new WalEnd(read(PgraftFailover.TIMELINE), read(PgraftFailover.WAL_END));
        final ServerReport report = new ServerReport(
                member,
                new ServerReport.Data(
                        read(PgraftFailover.SYSTEM_ID),
                        read(PgraftFailover.OWN_WAL),
                        PgraftUserData.of(read(PgraftFailover.USER_DATA))),
                role,
                new ServerReport.Candidacy(
                        promised,
                        role == Role.STANDBY && read(PgraftFailover.KEPT_PROMISE) >= promised,
                        read(PgraftFailover.PROMOTABLE) != 0,
                        role == Role.STANDBY ? read(PgraftFailover.PROMOTING) : 0,
                        new Replay(role == Role.PRIMARY ? WalEnd.EMPTY : receivedBefore(promised), Stall.NONE)),
                end,
                role == Role.STANDBY
                        ? new ServerReport.Upstream(
                                read(PgraftFailover.RECEIVING) != 0, read(PgraftFailover.ENDED_EPOCH))
                        : ServerReport.Upstream.NONE,
                (role == Role.PRIMARY ? serving(end.epoch()) : ServerReport.Serving.NONE)
                        .with(databases.lacks().with(ownPreloads).with(logicalSlots())),
                Activity.STARTING.condition(),
                new ServerReport.Flushed(read(PgraftFailover.FLUSHED_WAL), false),
                memory.readText(page + PgraftFailover.STATUS_COLUMNS, PgraftFailover.STATUS_COLUMNS_LENGTH));
        // native/failover/report.c is the writer.
        return memory.isUnchanged(page + PgraftFailover.REPORT_SEQUENCE, sequence)
                ? Optional.of(report)
                : Optional.empty();
    }

    private WalEnd receivedBefore(long promised) {
        return promised > 0 && read(PgraftFailover.RECEIVED_PROMISE) >= promised
                ? new WalEnd(read(PgraftFailover.RECEIVED_EPOCH), received())
                : WalEnd.EMPTY;
    }

    private LogicalSlots logicalSlots() {
        final int at = PgraftFailover.LOGICAL_SLOTS;
        return new LogicalSlots(
                (int) read(at + PgraftLogicalSlots.FAILOVER),
                read(at + PgraftLogicalSlots.DIGEST),
                (int) read(at + PgraftLogicalSlots.LOCAL),
                memory.readText(page + at + PgraftLogicalSlots.FIRST_LOCAL, PgraftLogicalSlots.FIRST_LOCAL_LENGTH),
                read(at + PgraftLogicalSlots.COPYING) != 0);
    }

    @Override
    public void firstValidSlots(long failover, long local) {
        write(PgraftFailover.FIRST_VALID_SLOT, failover);
        write(PgraftFailover.FIRST_VALID_LOCAL_SLOT, local);
    }

    private Role role() {
        return PgraftServerRole.of(read(PgraftFailover.ROLE));
    }

    private ServerReport.Serving serving(long epoch) {
        final Map<Integer, ServerReport.Standby> standbys = new HashMap<>();
        for (int i = 0; i < read(PgraftFailover.STANDBYS_COUNT); i++) {
            final int at = PgraftFailover.STANDBYS + i * PgraftStandby.SIZEOF;
            standbys.put(
                    (int) read(at + PgraftStandby.NODE_ID),
                    new ServerReport.Standby(read(at + PgraftStandby.FLUSHED), read(at + PgraftStandby.HEARD_NS)));
        }
        return new ServerReport.Serving(
                read(PgraftFailover.FIRST_RECORD),
                read(PgraftFailover.OLDEST_WAL),
                read(PgraftFailover.UNARCHIVED_WAL),
                read(PgraftFailover.ADMITTED_EPOCH) == epoch,
                standbys);
    }

    @Override
    public Problem problem() {
        return PgraftServerProblem.of(read(PgraftFailover.PROBLEM));
    }

    @Override
    public String missingFile() {
        return memory.readText(page + PgraftFailover.MISSING_FILE, PgraftFailover.MISSING_FILE_LENGTH);
    }

    @Override
    public long received() {
        return read(PgraftFailover.RECEIVED_WAL);
    }

    @Override
    public boolean isReplaying() {
        return read(PgraftFailover.REPLAYING) != 0;
    }

    /** The WAL receiver starts only then. */
    @Override
    public boolean hasReplayed() {
        return role() != Role.STANDBY || read(PgraftFailover.RECEIVER_EPOCH) != 0;
    }

    @Override
    public Stall replayStall() {
        return PgraftReplayStall.of(read(PgraftFailover.REPLAY_STALL));
    }

    @Override
    public boolean isDelayed() {
        return read(PgraftFailover.DELAYED) != 0;
    }

    @Override
    public void fork(WalEnd fork) {
        if (read(PgraftFailover.FORK_TIMELINE) != fork.epoch()
                || read(PgraftFailover.FORK_POSITION) != fork.position()) {
            write(PgraftFailover.FORK_TIMELINE, 0);
            write(PgraftFailover.FORK_POSITION, fork.position());
            write(PgraftFailover.FORK_TIMELINE, fork.epoch());
        }
    }

    @Override
    public boolean isReadable() {
        return read(PgraftFailover.READABLE) != 0;
    }

    @Override
    public void guard(boolean needed) {
        write(PgraftFailover.GUARD, (needed ? PgraftGuard.KEEP : PgraftGuard.REMOVE).ordinal());
    }

    @Override
    public void catchUp(boolean awaited) {
        write(PgraftFailover.CATCH_UP, awaited ? 1 : 0);
    }

    @Override
    public long writeRecord() {
        final long end = read(PgraftFailover.WAL_END);
        write(PgraftFailover.RECORDS_WANTED, read(PgraftFailover.RECORDS_WANTED) + 1);
        wakeWorker.run();
        return end;
    }

    @Override
    public boolean isGuarded() {
        return read(PgraftFailover.GUARDED) != 0;
    }

    /** After failover was disabled, the server is no longer guarded. */
    @Override
    public void leave() {
        final boolean writes = role() == Role.PRIMARY || read(PgraftFailover.PROMOTING) != 0;
        final boolean restart = writes && isGuarded();
        apply(read(PgraftFailover.PROMISED), restart ? Action.RESTART : Action.NONE, "");
        if (!restart) {
            guard(false);
        }
    }

    @Override
    public boolean hasArchivingFailed() {
        return read(PgraftFailover.ARCHIVING_FAILED) != 0;
    }

    @Override
    public Optional<FailedRecovery> failedRecovery() {
        final long due = read(PgraftFailover.RECOVERY_DUE_NS);
        return due == 0
                ? Optional.empty()
                : Optional.of(new FailedRecovery(
                        memory.readText(page + PgraftFailover.RECOVERY_ERROR, PgraftFailover.RECOVERY_ERROR_LENGTH),
                        due));
    }

    @Override
    public String replicationError() {
        return line(memory.readText(page + PgraftFailover.REPLICATION_ERROR, PgraftFailover.REPLICATION_ERROR_LENGTH));
    }

    @Override
    public String delayedBy() {
        return memory.readText(page + PgraftFailover.DELAYED_BY, PgraftFailover.DELAYED_BY_LENGTH);
    }

    /** The time of the reload whose TLS files PostgreSQL uses. It decreases when PostgreSQL rejects new files. */
    public long tlsReloadNanos() {
        return memory.read(page + PgraftFailover.TLS_RELOAD_NS);
    }

    /** Sets when the first certificate expires, and the warning about that. */
    public void certificates(Optional<Instant> expiry, Obstacle warning) {
        memory.write(
                page + PgraftFailover.CERTIFICATE_EXPIRY,
                expiry.map(Instant::getEpochSecond).orElse(0L));
        certificateWarning = warning;
    }

    /** Sets the warning that a removed member has recovered the cluster. */
    public void secondCluster(Obstacle warning) {
        secondCluster = warning;
    }

    @Override
    public void compareRequirements(LeaderView seen, int primary) {
        comparesRequirements = seen.hasLackingServer();
        // In an election, the libraries of the last primary count.
        if (seen.servers().containsKey(primary)) {
            primaryPreloads = seen.servers().get(primary).lacks().preloads();
        }
    }

    /** Sets the libraries that the others must preload while this server is the primary. */
    public void preloads(Preloads libraries) {
        ownPreloads = libraries;
    }

    @Override
    public List<Obstacle> warnings() {
        final Obstacle slot = UnusedSlot.explain(
                memory.readText(page + PgraftFailover.UNUSED_SLOT, PgraftFailover.UNUSED_SLOT_LENGTH));
        final boolean paused = memory.read(page + PgraftFailover.PAUSE_HOLDS_BACK_VACUUM) != 0;
        return Stream.of(
                        secondCluster,
                        certificateWarning,
                        slot,
                        paused ? UnusedSlot.PAUSED_REPLAY : Obstacle.NONE,
                        databases.missing(),
                        databases.unchecked())
                .filter(warning -> !warning.isNone())
                .toList();
    }

    /** Writes two lines for each problem. Any thread. */
    @Override
    public synchronized void explain(List<Obstacle> obstacles) {
        final String text = obstacles.stream()
                .map(found -> line(found.cause()) + "\n" + line(found.hint()))
                .collect(Collectors.joining("\n"));
        if (!text.equals(problems)) {
            memory.writeText(page + PgraftFailover.PROBLEMS, PgraftFailover.PROBLEMS_LENGTH, text);
            problems = text;
        }
    }

    private static String line(String text) {
        return text.strip().replaceAll("\\s+", " ");
    }

    @Override
    public boolean isStopping() {
        return read(PgraftFailover.STOPPING) != 0;
    }

    @Override
    public boolean isStopCertain() {
        return read(PgraftFailover.STOP_RECEIVED) != 0 && !isStopDelayed();
    }

    @Override
    public void neededUntil(long nanos) {
        write(PgraftFailover.NEEDED_UNTIL_NS, nanos);
    }

    @Override
    public boolean isStopDelayed() {
        return read(PgraftFailover.STOP_WAITS) != 0;
    }

    @Override
    public HandOverSteps handOver() {
        return new HandOverPage(memory, page + PgraftFailover.HAND_OVER, wakeWorker);
    }

    @Override
    public Probe probe() {
        return new Probe(
                read(PgraftFailover.PROBED_NS),
                faultAt(PgraftProbeStep.values()[(int) read(PgraftFailover.PROBE_STEP)]));
    }

    /** What it means if the probe does not get past a step. */
    private static Fault faultAt(PgraftProbeStep step) {
        return switch (step) {
            case NONE -> Fault.NONE;
            case CONNECT -> Fault.CONNECTIONS;
            case LOG -> Fault.LOG;
            case READ -> Fault.DATA;
            case SPACE -> Fault.SPACE;
            case WRITE -> Fault.WAL;
        };
    }

    /** Number of commits since the start of the server that were not acknowledged, because it was fenced meanwhile. */
    public long fencedCommits() {
        return read(PgraftFailover.FENCED_COMMITS);
    }

    @Override
    public void onChange(Runnable awaited, BooleanSupplier other) {
        progressed = awaited;
        active = other;
    }

    private long hash(int[] fields) {
        long hash = 0;
        for (int field : fields) {
            hash = 31 * hash + read(field);
        }
        return hash;
    }

    /** Looks for changes, and for an expired primary lease. The worker's main thread calls this in each tick. */
    public void check(long nowNanos) {
        final long current = hash(ACTIVITY);
        final long expiry = read(PgraftFailover.LEASE_EXPIRY_NS);
        if ((current != activity || (expiry != 0 && expiry <= nowNanos)) && active.getAsBoolean()) {
            activity = current;
        }
        long found = hash(PROGRESS);
        if (role() == Role.PRIMARY && read(PgraftFailover.ADMITTED_EPOCH) != read(PgraftFailover.TIMELINE)) {
            // Clients are admitted when enough standbys have the end of the recovery.
            for (int i = 0; i < read(PgraftFailover.STANDBYS_COUNT); i++) {
                found = 31 * found + read(PgraftFailover.STANDBYS + i * PgraftStandby.SIZEOF + PgraftStandby.FLUSHED);
            }
        }
        final boolean regular = role() == Role.PRIMARY ? comparesRequirements : read(PgraftFailover.RECEIVING) != 0;
        if (databases.tick(regular, primaryPreloads, nowNanos) || found != progress) {
            progress = found;
            progressed.run();
        }
    }

    @Override
    public void apply(long promised, Action action, String primary) {
        final long word = promised << 8 | PgraftFailoverAction.code(action);
        if (read(PgraftFailover.ACTION) == word
                && read(PgraftFailover.PROMISED) == promised
                && primary.equals(upstream)) {
            return;
        }
        upstream = primary;
        write(PgraftFailover.PROMISED, promised);
        memory.change(
                page + PgraftFailover.TEXT_SEQUENCE,
                () -> memory.writeText(page + PgraftFailover.UPSTREAM, PgraftFailover.UPSTREAM_LENGTH, primary));
        write(PgraftFailover.ACTION, word);
        wakeWorker.run();
    }

    @Override
    public void peers(String ownSlot, List<Peer> changed) {
        if (changed.equals(peers)) {
            return;
        }
        memory.change(page + PgraftFailover.TEXT_SEQUENCE, () -> {
            memory.writeText(page + PgraftFailover.SLOT, PgraftFailover.SLOT_LENGTH, ownSlot);
            int at = page + PgraftFailover.PEERS;
            for (Peer peer : changed) {
                memory.write(at + PgraftPeerServer.NODE_ID, peer.node());
                memory.write(at + PgraftPeerServer.WAL_END, peer.end());
                memory.writeText(at + PgraftPeerServer.SLOT, PgraftPeerServer.SLOT_LENGTH, peer.slot());
                at += PgraftPeerServer.SIZEOF;
            }
            write(PgraftFailover.PEERS_COUNT, changed.size());
        });
        peers = List.copyOf(changed);
    }

    @Override
    public void announce(Membership changed) {
        if (changed.equals(membership)) {
            return;
        }
        // If the text is too long, it lacks the oldest removals.
        final String members = Stream.concat(
                        new TreeMap<>(changed.addresses())
                                .entrySet().stream().map(member -> member.getKey() + "=" + member.getValue()),
                        changed.removed().stream()
                                .sorted(Comparator.reverseOrder())
                                .map(node -> node + ":removed"))
                .collect(Collectors.joining(" "));
        final int at = PgraftFailover.MEMBERSHIP;
        memory.change(page + at + PgraftMembership.SEQUENCE, () -> {
            write(at + PgraftMembership.GENERATION, changed.generation());
            write(at + PgraftMembership.NODE_ID, changed.node());
            memory.writeText(page + at + PgraftMembership.MEMBERS, PgraftMembership.MEMBERS_LENGTH, members);
        });
        membership = changed;
    }

    @Override
    public void archived(long unarchived, long timeline) {
        if (unarchived != 0) {
            write(PgraftFailover.PRIMARY_UNARCHIVED, unarchived);
        }
        write(PgraftFailover.ARCHIVED_TIMELINE, timeline);
    }

    @Override
    public synchronized void renewLease(long epoch, long untilNanos) {
        if (read(PgraftFailover.LEASE_EPOCH) != epoch) {
            // pgraft_fence_is_open() reads the epoch, and then the expiry.
            write(PgraftFailover.LEASE_EXPIRY_NS, 0);
            write(PgraftFailover.LEASE_EPOCH, epoch);
        }
        if (untilNanos > read(PgraftFailover.LEASE_EXPIRY_NS)) {
            write(PgraftFailover.LEASE_EXPIRY_NS, untilNanos);
        }
    }

    @Override
    public synchronized void giveUpLease(long nowNanos) {
        final long expiry = read(PgraftFailover.LEASE_EXPIRY_NS);
        if (expiry <= nowNanos && read(PgraftFailover.LOST_LEASE_NS) != expiry) {
            write(PgraftFailover.LOST_LEASE_NS, expiry);
            wakeWorker.run();
        }
    }

    /** As in {@code native/failover/fence/fence.c}. */
    @Override
    public synchronized boolean serves(long epoch, long waitNanos, long nowNanos) {
        final long expiry = read(PgraftFailover.LEASE_EXPIRY_NS);
        return read(PgraftFailover.LEASE_EPOCH) == epoch
                && nowNanos < (expiry == read(PgraftFailover.LOST_LEASE_NS) ? expiry : expiry + waitNanos);
    }

    /** Whether this server has admitted clients as the primary, and still {@link #serves} them. */
    public boolean servesWrites(long waitNanos, long nowNanos) {
        final long epoch = read(PgraftFailover.ADMITTED_EPOCH);
        return epoch != 0 && serves(epoch, waitNanos, nowNanos);
    }

    @Override
    public void countBy(CommitQuorum changed, String names) {
        if (changed.equals(quorum) && names.equals(standbyNames)) {
            return;
        }
        // The generation changes first, so a process that is copying the text ignores it.
        memory.change(page + PgraftFailover.TEXT_SEQUENCE, () -> {
            write(PgraftFailover.QUORUM_GENERATION, read(PgraftFailover.QUORUM_GENERATION) + 1);
            memory.writeText(page + PgraftFailover.QUORUM, PgraftFailover.QUORUM_LENGTH, names);
        });
        quorum = changed;
        standbyNames = names;
        wakeWorker.run();
    }

    @Override
    public PrimaryQuorum.Counting counting() {
        final boolean applied = read(PgraftFailover.QUORUM_APPLIED) == read(PgraftFailover.QUORUM_GENERATION);
        return new PrimaryQuorum.Counting(
                quorum, quorum != null && applied ? read(PgraftFailover.QUORUM_SINCE) : PrimaryQuorum.Counting.PENDING);
    }

    @Override
    public void admit(long epoch) {
        write(PgraftFailover.ADMITTED_EPOCH, epoch);
    }
}
