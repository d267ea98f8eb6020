package org.pgraft.database.health.connections;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if this member cannot connect to another one that works. A cluster normally uses only the connections to its
 * leader and its primary, so nothing else would show this before a failover. New votes and switches to another site
 * depend on the results; elections do not.
 *
 * <p>One thread calls the methods, except {@link #close}. Only that one blocks.
 */
public final class ConnectionWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionWatch.class);

    /** How often the leader is asked for the servers while their states do not change. */
    private static final long ASK_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** How long clients get all CPU time after an outage, to connect again. */
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long CLOSE_MILLIS = 500;

    private final int self;
    private final Supplier<CompletableFuture<ByteBuffer>> servers;
    private final IntPredicate isLearner;
    private final MemberConnections connections;

    /** Has a thread for each test in progress, and none between the tests. */
    private final ExecutorService threads = new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            0,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            task -> EngineThreads.daemon("pgraft-connect", task),
            new ThreadPoolExecutor.DiscardPolicy());

    private volatile Runnable changed = () -> {};
    private CompletableFuture<List<OtherMember>> others = CompletableFuture.completedFuture(List.of());
    private Map<Integer, LeaderView.LastingState> states = Map.of();
    private long dueNanos;
    private long pausedUntilNanos = Long.MIN_VALUE;

    /** @param servers asks the leader for the status of all servers */
    public ConnectionWatch(
            int self, Supplier<CompletableFuture<ByteBuffer>> servers, IntPredicate isLearner, ConnectionProbe probe) {
        this.self = self;
        this.servers = servers;
        this.isLearner = isLearner;
        this.connections = new MemberConnections(probe, this::start);
    }

    /** Sets what to call, on any thread, when the next round has work. */
    public void onChange(Runnable requestRound) {
        changed = requestRound;
    }

    /** Starts no test for a moment, because clients wait for a new primary, or soon will. The results remain. */
    public void pause(long nowNanos) {
        pausedUntilNanos = nowNanos + PAUSE_NANOS;
    }

    /** @param settled false during a change of the primary or a cutover, which need all CPU time */
    public void round(LeaderView seen, boolean settled, long nowNanos) {
        if (!settled) {
            others = CompletableFuture.completedFuture(List.of());
            states = Map.of();
        }
        if (!others.isDone() || (settled && nowNanos < pausedUntilNanos)) {
            return;
        }
        connections.round(others.join(), nowNanos);
        final boolean otherStates = !states.equals(seen.states());
        if (settled && (otherStates || nowNanos >= dueNanos)) {
            states = seen.states();
            dueNanos = nowNanos + ASK_NANOS;
            // Without an answer, it is unknown which members work.
            others = servers.get()
                    .thenApply(ServerStatus::decodeAll)
                    .thenApply(rows -> OtherMember.of(self, rows.orElse(List.of()), isLearner))
                    .exceptionally(failure -> {
                        LOG.warn("could not find the members whose connections must be tested", failure);
                        return List.of();
                    });
            if (otherStates) {
                others.thenRun(changed);
            }
        }
    }

    private void start(Runnable test) {
        threads.execute(() -> {
            test.run();
            changed.run();
        });
    }

    /** One warning for each member to which this one cannot connect. */
    public List<Obstacle> warnings() {
        return connections.found().values().stream()
                .filter(obstacle -> !obstacle.isNone())
                .toList();
    }

    /** The column {@code connections} of {@code pgraft_failover_status()}. */
    public String column() {
        final StringJoiner json = new StringJoiner(",", "{", "}");
        results().forEach((node, works) -> json.add("\"" + node + "\":" + works));
        return json.toString();
    }

    /** Whether the connections to each member work, in the order of the node ids. Untested ones are absent. */
    public Map<Integer, Boolean> results() {
        final Map<Integer, Boolean> results = new TreeMap<>();
        connections.found().forEach((node, obstacle) -> results.put(node, obstacle.isNone()));
        return results;
    }

    /** Ends the programs of the tests, which must not outlive the worker. */
    @Override
    public void close() {
        threads.shutdownNow();
        try {
            threads.awaitTermination(CLOSE_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
