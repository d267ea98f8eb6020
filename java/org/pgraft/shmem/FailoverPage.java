package org.pgraft.shmem;

import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.failover.CommitQuorum;
import org.pgraft.failover.PostgresServer;
import org.pgraft.failover.PrimaryQuorum;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.ServerReport.Fault;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.WalEnd;
import org.pgraft.failover.condition.Activity;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.failover.status.UnusedSlot;

/**
 * The interface to {@code native/failover}: what the PostgreSQL server does, and what it shall do
 * ({@code PgraftFailover} in {@code native/shmem/failover_page.h}).
 *
 * <p>One thread of the engine calls the methods, except {@link #check}, and {@link #renewLease}, {@link #serves},
 * {@link #servesWrites}, {@link #fencedCommits}, {@link #hasArchivingFailed} and {@link #explain}, which any thread may
 * call.
 */
public final class FailoverPage implements PostgresServer {
    /** The offsets of the fields, in the order of the struct. */
    static final class Offsets {
        static final int LEASE_EPOCH = 0;
        static final int LEASE_EXPIRY = 8;
        static final int ADMITTED_EPOCH = 16;
        static final int PROMISED = 24;
        static final int ACTION = 32;
        static final int TEXT_SEQUENCE = 40;
        static final int QUORUM_GENERATION = 48;
        static final int PEERS_COUNT = 56;
        static final int UPSTREAM = 64;
        static final int UPSTREAM_BYTES = 1536;
        static final int QUORUM = UPSTREAM + UPSTREAM_BYTES;
        static final int QUORUM_BYTES = 4608;
        static final int SLOT = QUORUM + QUORUM_BYTES;
        static final int SLOT_BYTES = 64;
        static final int PEERS = SLOT + SLOT_BYTES;
        static final int PEER_BYTES = 16 + SLOT_BYTES;
        static final int PEERS_MAX = 64;
        static final int PRIMARY_UNARCHIVED = PEERS + PEERS_MAX * PEER_BYTES;
        static final int ARCHIVED_TIMELINE = PRIMARY_UNARCHIVED + 8;
        static final int FORK_TIMELINE = ARCHIVED_TIMELINE + 8;
        static final int FORK_POSITION = FORK_TIMELINE + 8;
        static final int LOST_LEASE = FORK_POSITION + 8;
        static final int GUARD = LOST_LEASE + 8;
        static final int CATCH_UP = GUARD + 8;
        static final int READABLE = CATCH_UP + 8;
        static final int KEPT_PROMISE = READABLE + 16;
        static final int ENDED_EPOCH = KEPT_PROMISE + 8;
        static final int OWN_WAL = ENDED_EPOCH + 8;
        static final int REPORT_SEQUENCE = OWN_WAL + 8;
        static final int ROLE = REPORT_SEQUENCE + 8;
        static final int PROMOTING = ROLE + 8;
        static final int PROMOTABLE = PROMOTING + 8;
        static final int REPLAYING = PROMOTABLE + 8;
        static final int SYSTEM_ID = REPLAYING + 8;
        static final int TIMELINE = SYSTEM_ID + 8;
        static final int WAL_END = TIMELINE + 8;
        static final int RECEIVED_WAL = WAL_END + 8;
        static final int FLUSHED_WAL = RECEIVED_WAL + 8;
        static final int FIRST_RECORD = FLUSHED_WAL + 8;
        static final int OLDEST_WAL = FIRST_RECORD + 8;
        static final int UNARCHIVED_WAL = OLDEST_WAL + 8;
        static final int ARCHIVING_FAILED = UNARCHIVED_WAL + 8;
        static final int RECEIVING = ARCHIVING_FAILED + 8;
        static final int USER_DATA = RECEIVING + 8;
        static final int QUORUM_APPLIED = USER_DATA + 8;
        static final int QUORUM_SINCE = QUORUM_APPLIED + 8;
        static final int PROBLEM = QUORUM_SINCE + 8;
        static final int MISSING_FILE = PROBLEM + 8;
        static final int MISSING_FILE_BYTES = 256;
        static final int DELAYED = MISSING_FILE + MISSING_FILE_BYTES;
        static final int GUARDED = DELAYED + 8;
        static final int STANDBYS_COUNT = GUARDED + 8;
        static final int STANDBYS = STANDBYS_COUNT + 8;
        static final int STANDBY_BYTES = 24;
        static final int STOPPING = STANDBYS + PEERS_MAX * STANDBY_BYTES;
        static final int FENCED_COMMITS = STOPPING + 8;
        static final int PROBED = FENCED_COMMITS + 8;
        static final int PROBE_STEP = PROBED + 8;
        static final int RECOVERY_DUE = PROBE_STEP + 8;
        static final int RECOVERY_ERROR = RECOVERY_DUE + 8;
        static final int RECOVERY_ERROR_BYTES = 1024;
        static final int REPLICATION_ERROR = RECOVERY_ERROR + RECOVERY_ERROR_BYTES;
        static final int REPLICATION_ERROR_BYTES = 1024;
        static final int PROBLEMS = REPLICATION_ERROR + REPLICATION_ERROR_BYTES;
        static final int PROBLEMS_BYTES = 4096;
        static final int CERTIFICATE_EXPIRY = PROBLEMS + PROBLEMS_BYTES;
        static final int UNUSED_SLOT = CERTIFICATE_EXPIRY + 8;
        static final int DELAYED_BY = UNUSED_SLOT + SLOT_BYTES;
        static final int DELAYED_BY_BYTES = 64;

        private Offsets() {}
    }

    /** A failover waits for changes of these fields. */
    private static final int[] PROGRESS = {
        Offsets.KEPT_PROMISE,
        Offsets.ENDED_EPOCH,
        Offsets.ROLE,
        Offsets.PROMOTABLE,
        Offsets.TIMELINE,
        Offsets.RECEIVING,
        Offsets.QUORUM_APPLIED,
        Offsets.STOPPING
    };

    private final SharedMemory memory;
    private final int page;
    private volatile Obstacle certificateWarning = Obstacle.NONE;
    private final Runnable wakeWorker;
    private CommitQuorum quorum;
    private String standbyNames = "";
    private String upstream = "";
    private String problems = "";
    private List<Peer> peers = List.of();
    private volatile Runnable listener = () -> {};
    private long checked;

    /** @param wakeWorker wakes the worker's main thread, which carries out the actions */
    public FailoverPage(SharedMemory memory, SharedLayout layout, Runnable wakeWorker) {
        this.memory = memory;
        this.page = layout.failover();
        this.wakeWorker = wakeWorker;
    }

    private long read(int offset) {
        return memory.read(page + offset);
    }

    private void write(int offset, long value) {
        memory.writeAndFence(page + offset, value);
    }

    @Override
    public Optional<ServerReport> report(ServerReport.Member member) {
        final long sequence = read(Offsets.REPORT_SEQUENCE);
        if (sequence == 0 || sequence % 2 != 0) {
            return Optional.empty();
        }
        final long promised = read(Offsets.PROMISED);
        final Role role = Role.values()[(int) read(Offsets.ROLE)];
        final WalEnd end = new WalEnd(read(Offsets.TIMELINE), read(Offsets.WAL_END));
        final ServerReport report = new ServerReport(
                member,
                read(Offsets.SYSTEM_ID),
                read(Offsets.OWN_WAL),
                UserData.values()[(int) read(Offsets.USER_DATA)],
                role,
                promised,
                role == Role.STANDBY && read(Offsets.KEPT_PROMISE) >= promised,
                read(Offsets.PROMOTABLE) != 0,
                end,
                role == Role.STANDBY
                        ? new ServerReport.Upstream(read(Offsets.RECEIVING) != 0, read(Offsets.ENDED_EPOCH))
                        : ServerReport.Upstream.NONE,
                role == Role.PRIMARY ? serving(end.epoch()) : ServerReport.Serving.NONE,
                Activity.STARTING.condition(),
                role == Role.STANDBY ? read(Offsets.PROMOTING) : 0,
                new ServerReport.Flushed(read(Offsets.FLUSHED_WAL), false));
        return read(Offsets.REPORT_SEQUENCE) == sequence ? Optional.of(report) : Optional.empty();
    }

    private ServerReport.Serving serving(long epoch) {
        final Map<Integer, ServerReport.Standby> standbys = new HashMap<>();
        for (int i = 0; i < read(Offsets.STANDBYS_COUNT); i++) {
            final int at = Offsets.STANDBYS + i * Offsets.STANDBY_BYTES;
            standbys.put((int) read(at), new ServerReport.Standby(read(at + 8), read(at + 16)));
        }
        return new ServerReport.Serving(
                read(Offsets.FIRST_RECORD),
                read(Offsets.OLDEST_WAL),
                read(Offsets.UNARCHIVED_WAL),
                read(Offsets.ADMITTED_EPOCH) == epoch,
                standbys);
    }

    @Override
    public Problem problem() {
        return Problem.values()[(int) read(Offsets.PROBLEM)];
    }

    @Override
    public String missingFile() {
        return memory.readText(page + Offsets.MISSING_FILE, Offsets.MISSING_FILE_BYTES);
    }

    @Override
    public long received() {
        return read(Offsets.RECEIVED_WAL);
    }

    @Override
    public boolean isReplaying() {
        return read(Offsets.REPLAYING) != 0;
    }

    @Override
    public boolean isDelayed() {
        return read(Offsets.DELAYED) != 0;
    }

    @Override
    public void fork(WalEnd fork) {
        if (read(Offsets.FORK_TIMELINE) != fork.epoch() || read(Offsets.FORK_POSITION) != fork.position()) {
            write(Offsets.FORK_TIMELINE, 0);
            write(Offsets.FORK_POSITION, fork.position());
            write(Offsets.FORK_TIMELINE, fork.epoch());
        }
    }

    @Override
    public boolean isReadable() {
        return read(Offsets.READABLE) != 0;
    }

    @Override
    public void guard(boolean needed) {
        write(Offsets.GUARD, needed ? 1 : 2);
    }

    @Override
    public void catchUp(boolean awaited) {
        write(Offsets.CATCH_UP, awaited ? 1 : 0);
    }

    @Override
    public boolean isGuarded() {
        return read(Offsets.GUARDED) != 0;
    }

    /** After failover was disabled, the server is no longer guarded. */
    @Override
    public void leave() {
        final boolean writes = read(Offsets.ROLE) == Role.PRIMARY.ordinal() || read(Offsets.PROMOTING) != 0;
        final boolean restart = writes && isGuarded();
        apply(read(Offsets.PROMISED), restart ? Action.RESTART : Action.NONE, "");
        if (!restart) {
            guard(false);
        }
    }

    @Override
    public boolean hasArchivingFailed() {
        return read(Offsets.ARCHIVING_FAILED) != 0;
    }

    @Override
    public Optional<FailedRecovery> failedRecovery() {
        final long due = read(Offsets.RECOVERY_DUE);
        return due == 0
                ? Optional.empty()
                : Optional.of(new FailedRecovery(
                        memory.readText(page + Offsets.RECOVERY_ERROR, Offsets.RECOVERY_ERROR_BYTES), due));
    }

    @Override
    public String replicationError() {
        return line(memory.readText(page + Offsets.REPLICATION_ERROR, Offsets.REPLICATION_ERROR_BYTES));
    }

    @Override
    public String delayedBy() {
        return memory.readText(page + Offsets.DELAYED_BY, Offsets.DELAYED_BY_BYTES);
    }

    /** Sets when the first certificate expires, and the warning about that. */
    public void certificates(Optional<Instant> expiry, Obstacle warning) {
        memory.write(
                page + Offsets.CERTIFICATE_EXPIRY,
                expiry.map(Instant::getEpochSecond).orElse(0L));
        certificateWarning = warning;
    }

    @Override
    public List<Obstacle> warnings() {
        final Obstacle slot = UnusedSlot.explain(memory.readText(page + Offsets.UNUSED_SLOT, Offsets.SLOT_BYTES));
        return Stream.of(certificateWarning, slot)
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
            memory.writeText(page + Offsets.PROBLEMS, Offsets.PROBLEMS_BYTES, text);
            problems = text;
        }
    }

    private static String line(String text) {
        return text.strip().replaceAll("\\s+", " ");
    }

    @Override
    public boolean isStopping() {
        return read(Offsets.STOPPING) != 0;
    }

    @Override
    public Probe probe() {
        return new Probe(read(Offsets.PROBED), Fault.values()[(int) read(Offsets.PROBE_STEP)]);
    }

    /** Number of commits since the start of the server that were not acknowledged, because it was fenced meanwhile. */
    public long fencedCommits() {
        return read(Offsets.FENCED_COMMITS);
    }

    @Override
    public void onProgress(Runnable changed) {
        listener = changed;
    }

    /** Looks for progress. The worker's main thread calls this frequently. */
    public void check() {
        long found = 0;
        for (int field : PROGRESS) {
            found = 31 * found + read(field);
        }
        if (read(Offsets.ROLE) == Role.PRIMARY.ordinal() && read(Offsets.ADMITTED_EPOCH) != read(Offsets.TIMELINE)) {
            // Clients are admitted when enough standbys have the end of the recovery.
            for (int i = 0; i < read(Offsets.STANDBYS_COUNT); i++) {
                found = 31 * found + read(Offsets.STANDBYS + i * Offsets.STANDBY_BYTES + 8);
            }
        }
        if (found != checked) {
            checked = found;
            listener.run();
        }
    }

    @Override
    public void apply(long promised, Action action, String primary) {
        final long word = promised << 8 | action.ordinal();
        if (read(Offsets.ACTION) == word && read(Offsets.PROMISED) == promised && primary.equals(upstream)) {
            return;
        }
        upstream = primary;
        write(Offsets.PROMISED, promised);
        changeTexts(() -> memory.writeText(page + Offsets.UPSTREAM, Offsets.UPSTREAM_BYTES, primary));
        write(Offsets.ACTION, word);
        wakeWorker.run();
    }

    /** Readers ignore the texts while the sequence is odd, and repeat if it has changed. */
    private void changeTexts(Runnable change) {
        final long sequence = read(Offsets.TEXT_SEQUENCE) | 1;
        write(Offsets.TEXT_SEQUENCE, sequence);
        change.run();
        write(Offsets.TEXT_SEQUENCE, sequence + 1);
    }

    @Override
    public void peers(String ownSlot, List<Peer> changed) {
        if (changed.equals(peers)) {
            return;
        }
        changeTexts(() -> {
            memory.writeText(page + Offsets.SLOT, Offsets.SLOT_BYTES, ownSlot);
            int at = page + Offsets.PEERS;
            for (Peer peer : changed) {
                memory.write(at, peer.node());
                memory.write(at + 8, peer.end());
                memory.writeText(at + 16, Offsets.SLOT_BYTES, peer.slot());
                at += Offsets.PEER_BYTES;
            }
            write(Offsets.PEERS_COUNT, changed.size());
        });
        peers = List.copyOf(changed);
    }

    @Override
    public void archived(long unarchived, long timeline) {
        if (unarchived != 0) {
            write(Offsets.PRIMARY_UNARCHIVED, unarchived);
        }
        write(Offsets.ARCHIVED_TIMELINE, timeline);
    }

    @Override
    public synchronized void renewLease(long epoch, long untilNanos) {
        if (read(Offsets.LEASE_EPOCH) != epoch) {
            write(Offsets.LEASE_EXPIRY, 0);
            write(Offsets.LEASE_EPOCH, epoch);
        }
        if (untilNanos > read(Offsets.LEASE_EXPIRY)) {
            write(Offsets.LEASE_EXPIRY, untilNanos);
        }
    }

    @Override
    public synchronized void giveUpLease(long nowNanos) {
        final long expiry = read(Offsets.LEASE_EXPIRY);
        if (expiry <= nowNanos && read(Offsets.LOST_LEASE) != expiry) {
            write(Offsets.LOST_LEASE, expiry);
            wakeWorker.run();
        }
    }

    /** As in {@code native/failover/fence.c}. */
    @Override
    public synchronized boolean serves(long epoch, long waitNanos, long nowNanos) {
        final long expiry = read(Offsets.LEASE_EXPIRY);
        return read(Offsets.LEASE_EPOCH) == epoch
                && nowNanos < (expiry == read(Offsets.LOST_LEASE) ? expiry : expiry + waitNanos);
    }

    /** Whether this server has admitted clients as the primary, and still {@link #serves} them. */
    public boolean servesWrites(long waitNanos, long nowNanos) {
        final long epoch = read(Offsets.ADMITTED_EPOCH);
        return epoch != 0 && serves(epoch, waitNanos, nowNanos);
    }

    @Override
    public void countBy(CommitQuorum changed, String names) {
        if (changed.equals(quorum) && names.equals(standbyNames)) {
            return;
        }
        // The generation changes first, so a process that is copying the text ignores it.
        changeTexts(() -> {
            write(Offsets.QUORUM_GENERATION, read(Offsets.QUORUM_GENERATION) + 1);
            memory.writeText(page + Offsets.QUORUM, Offsets.QUORUM_BYTES, names);
        });
        quorum = changed;
        standbyNames = names;
        wakeWorker.run();
    }

    @Override
    public PrimaryQuorum.Counting counting() {
        final boolean applied = read(Offsets.QUORUM_APPLIED) == read(Offsets.QUORUM_GENERATION);
        return new PrimaryQuorum.Counting(
                quorum, quorum != null && applied ? read(Offsets.QUORUM_SINCE) : PrimaryQuorum.Counting.PENDING);
    }

    @Override
    public void admit(long epoch) {
        write(Offsets.ADMITTED_EPOCH, epoch);
    }
}
