package org.pgraft.database.prewarm;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the blocks that the primary has in its shared buffers in the memory of this standby.
 *
 * <p>They go to the cache of the operating system, not to the shared buffers. So this needs no extension, session or
 * lock, and cannot conflict with replay. The buffers of the standby's own readers stay, and the blocks survive a
 * restart of the server.
 *
 * <p>Threads: the thread of failover calls {@link #round} and {@link #awaits}. Each {@link Pass} has its own thread.
 * Any thread may call the other methods. None of them blocks.
 */
public final class Prewarmer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Prewarmer.class);

    /** After a start or a failover, the primary has more urgent work. */
    private static final long FIRST_NANOS = TimeUnit.SECONDS.toNanos(3);

    private static final long INTERVAL_NANOS_MIN = TimeUnit.SECONDS.toNanos(10);

    /** With more buffers, the passes are rarer, so that they take the same share of the CPU time. */
    private static final long CHECKED_BYTES_PER_SECOND = 100 << 20;

    /** How long a switchover waits for its target. */
    static final long SWITCHOVER_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** Other programs can displace the blocks, so they are checked again even if the primary keeps the same. */
    static final long RECHECK_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** The WAL that this server writes also displaces blocks. After so much of it, they are checked again. */
    static final long RECHECK_WAL_BYTES = 16 << 20;

    /** Clients read so much within a second or two, so it is not worth a wait. */
    private static final long SMALL_BYTES = 32 << 20;

    private static final int UNKNOWN = -1;

    /** Asks another member about its buffers, and waits for the response. */
    @FunctionalInterface
    public interface Members {
        BuffersProto ask(int node, BuffersRequestProto request) throws IOException, InterruptedException;
    }

    private final int self;
    private final Path data;
    private final BufferPool pool;
    private final Members members;
    private final BootClock clock;

    private volatile long rate;
    private volatile Thread thread;
    private volatile long dueNanos;
    private volatile long checkedNanos;
    private volatile long checkedWal;
    private volatile int percent = UNKNOWN;

    /** That of the primary's buffers before the last complete pass. */
    private volatile OptionalInt fingerprint = OptionalInt.empty();

    /** For each node, also this one: the version of the failover state after which it has completed a pass. */
    private final Map<Integer, Long> warmVersions = new ConcurrentHashMap<>();

    private int source;
    private int successor;

    /** Whether a switchover waits for the last pass that was started. */
    private boolean passAwaited;

    /** The last version that has not named the successor, and when the wait for that server ends. */
    private long versionBeforeOrder;

    private long waitEndNanos;
    private long orderNanos;
    private long lastVersion;

    /** Does nothing before {@link #setRate}. */
    public Prewarmer(int self, Path data, BufferPool pool, Members members, BootClock clock) {
        this.self = self;
        this.data = data;
        this.pool = pool;
        this.members = members;
        this.clock = clock;
    }

    /** Sets {@code pgraft.prewarm_rate}, in bytes per second. */
    public void setRate(long bytesPerSecond) {
        rate = bytesPerSecond;
    }

    /**
     * Starts or ends a pass.
     *
     * @param primary the server whose blocks this one shall load now; 0 for none
     * @param target the target of a switchover; 0 for none
     * @param version the version of the failover state
     * @param wal the position up to which this server has written WAL
     */
    public void round(int primary, int target, long version, long wal) {
        final long now = clock.nanos();
        final boolean running = thread != null && thread.isAlive();
        if (target != successor) {
            successor = target;
            versionBeforeOrder = lastVersion;
            orderNanos = now;
            waitEndNanos = pool.usedBytes() > SMALL_BYTES ? now + SWITCHOVER_NANOS : now;
        }
        lastVersion = version;
        // When the primary no longer waits, reads at full speed would delay the WAL of its last commits.
        final boolean urgent = target == self && now - orderNanos < SWITCHOVER_NANOS;
        final boolean awaited = urgent && !isWarm(self);
        if (running) {
            if (primary != source || rate == 0 || (passAwaited ? !urgent : awaited)) {
                thread.interrupt();
            }
            return;
        }
        if (primary != source || rate == 0) {
            source = primary;
            dueNanos = now + FIRST_NANOS;
            fingerprint = OptionalInt.empty();
            percent = UNKNOWN;
        }
        if (primary != 0 && pool.count() > 0 && (awaited || now >= dueNanos)) {
            passAwaited = awaited;
            thread = EngineThreads.daemon("pgraft-prewarm", () -> pass(primary, awaited, version, wal));
            thread.start();
        }
    }

    private boolean isWarm(int node) {
        return warmVersions.getOrDefault(node, 0L) > versionBeforeOrder;
    }

    /** On the primary: whether a switchover still waits until its target has loaded the blocks. */
    public boolean awaits(int node) {
        return node == successor && rate > 0 && !isWarm(node) && clock.nanos() < waitEndNanos;
    }

    private void pass(int primary, boolean awaited, long version, long wal) {
        try {
            try {
                load(primary, awaited, wal);
            } finally {
                // Also after an error, because a longer wait would not help.
                if (awaited) {
                    warmVersions.put(self, version);
                    members.ask(
                            primary,
                            BuffersRequestProto.newBuilder()
                                    .setWarmVersion(version)
                                    .build());
                }
            }
        } catch (IOException e) {
            LOG.info("could not load the blocks that the primary uses: {}", e.getMessage());
            percent = UNKNOWN;
            fingerprint = OptionalInt.empty();
        } catch (InterruptedException e) {
            // The next round decides whether to begin again.
            return;
        }
        dueNanos = clock.nanos()
                + Math.max(INTERVAL_NANOS_MIN, TimeUnit.SECONDS.toNanos(pool.bytes() / CHECKED_BYTES_PER_SECOND));
    }

    private boolean mayBeDisplaced(long wal) {
        return clock.nanos() - checkedNanos > RECHECK_NANOS || wal - checkedWal >= RECHECK_WAL_BYTES;
    }

    private void load(int primary, boolean awaited, long wal) throws IOException, InterruptedException {
        final OptionalInt current = OptionalInt.of(
                members.ask(primary, BuffersRequestProto.getDefaultInstance()).getFingerprint());
        if (rate > 0 && (awaited || mayBeDisplaced(wal) || !current.equals(fingerprint))) {
            new Pass(data, pool, roomBytes(), awaited, () -> rate, found -> percent = found).run(members, primary);
            // After a canceled switchover, the next pass loads the rest.
            fingerprint = awaited ? OptionalInt.empty() : current;
            checkedNanos = clock.nanos();
            checkedWal = wal;
        }
    }

    /** Half of the memory of the machine or container, without the shared buffers. The rest is for its readers. */
    private long roomBytes() {
        return (((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getTotalMemorySize()
                        - pool.bytes())
                / 2;
    }

    /** On the primary: responds to a standby. */
    public BuffersProto answer(int from, BuffersRequestProto request) {
        warmVersions.merge(from, request.getWarmVersion(), Math::max);
        return request.hasFirst()
                ? pool.blocks(request.getFirst())
                : BuffersProto.newBuilder().setFingerprint(pool.fingerprint()).build();
    }

    /** How many percent of the primary's blocks were in memory at the last check; empty if that is unknown. */
    public Optional<Integer> percent() {
        return Optional.of(percent).filter(found -> found != UNKNOWN);
    }

    @Override
    public void close() {
        if (thread != null) {
            thread.interrupt();
        }
    }
}
