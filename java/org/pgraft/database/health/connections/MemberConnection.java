package org.pgraft.database.health.connections;

import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.connections.ConnectionProbe.Result;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The regular tests of the connections to one member. A failure counts only if the next test fails, too: the member may
 * just have stopped, or the credentials may just have changed.
 *
 * <p>One thread calls the methods. They do not block.
 */
final class MemberConnection {
    private static final Logger LOG = LoggerFactory.getLogger(MemberConnection.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Logins start processes, and can appear in the server log. Most of what breaks them needs a reload. */
    private static final long LOGIN_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);

    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final ConnectionProbe probe;
    private final Executor executor;

    /** Null between two tests. */
    private FutureTask<Result> running;

    private OtherMember tested;
    private long startedNanos;
    private long dueNanos;
    private long loginDueNanos;
    private boolean failed;
    private Optional<Obstacle> found = Optional.empty();

    MemberConnection(ConnectionProbe probe, Executor executor) {
        this.probe = probe;
        this.executor = executor;
    }

    /** Records the result if the test has ended, or has taken too long. */
    void takeResult(long nowNanos) {
        if (isRunning() && (running.isDone() || nowNanos - startedNanos > TIMEOUT_NANOS)) {
            record(finish(), nowNanos);
            running = null;
        }
    }

    /** Whether a test has started, and its result was not taken yet. */
    boolean isRunning() {
        return running != null;
    }

    /** Whether the last finished test has failed. */
    boolean hasFailed() {
        return failed;
    }

    /** When the last test has started; 0 before the first one. */
    long startedNanos() {
        return startedNanos;
    }

    boolean isDue(OtherMember member, long nowNanos) {
        return !isRunning() && (!member.equals(tested) || nowNanos >= dueNanos);
    }

    /** Starts a test that {@link #isDue is due}. */
    void start(OtherMember member, long nowNanos) {
        final boolean logIn = !member.equals(tested) || failed || nowNanos >= loginDueNanos;
        if (logIn) {
            loginDueNanos = nowNanos + LOGIN_INTERVAL_NANOS;
        }
        LOG.debug("testing the connections to {}", member.name());
        tested = member;
        startedNanos = nowNanos;
        running = new FutureTask<>(() -> probe.test(member, logIn));
        executor.execute(running);
    }

    private Result finish() {
        cancel();
        try {
            return running.isCancelled() ? unfinished("the test did not end in time") : running.get();
        } catch (ExecutionException e) {
            return unfinished(e.getCause().toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return unfinished("the engine stops");
        }
    }

    private Result unfinished(String reason) {
        return new Result(
                new Obstacle(
                        "could not test the connections to " + tested.name() + ": " + reason,
                        "See the server logs of {server} and " + tested.name() + "."),
                true);
    }

    private void record(Result result, long nowNanos) {
        final boolean works = result.obstacle().isNone();
        if (works || failed) {
            found = Optional.of(result.obstacle());
        }
        dueNanos = nowNanos + (works || (failed && result.refused()) ? INTERVAL_NANOS : RETRY_NANOS);
        failed = !works;
    }

    /** {@link Obstacle#NONE} if the connections work; empty if that is not known yet. */
    Optional<Obstacle> found() {
        return found;
    }

    /** Ends a test that is in progress. */
    void cancel() {
        if (running != null) {
            running.cancel(true);
        }
    }
}
