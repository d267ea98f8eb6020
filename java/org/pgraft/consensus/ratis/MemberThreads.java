package org.pgraft.consensus.ratis;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.common.util.concurrent.ForwardingExecutorService;
import org.apache.ratis.util.AwaitForSignal;

/**
 * Prevents needless wake-ups of the threads that Ratis has for a member.
 *
 * <p>Works around Ratis 3.3.1 in two places. Remove each part when {@code IdleGuardTest} passes without it.
 *
 * <ul>
 *   <li>A follower creates each response in a thread pool, even that to a heartbeat. Here, the thread that sends the
 *       response also creates it.
 *   <li>The apply thread misses a signal that arrives just before it waits, so it looks for commits every 100 ms. Here,
 *       signals are not lost.
 * </ul>
 *
 * <p>Thread-safe. The replaced objects continue to work for threads that still use them.
 */
final class MemberThreads {
    private MemberThreads() {}

    /**
     * Changes a member whose log is open.
     *
     * @param logThread receives log messages, and sends the responses
     */
    static void install(RaftServer.Division member, Executor logThread) {
        RatisInternals.wrapExecutor(member, pool -> new ResponseExecutor(pool, logThread));
        RatisInternals.replaceApplySignal(member, new LastingSignal()).signal();
    }

    /** Passes only the responses to the thread for log messages, because the other tasks can block. */
    private static final class ResponseExecutor extends ForwardingExecutorService {
        private final ExecutorService pool;
        private final Executor logThread;
        private final Class<?> responses;

        ResponseExecutor(ExecutorService pool, Executor logThread) {
            this.pool = pool;
            this.logThread = logThread;
            // Ratis uses whenCompleteAsync with this executor for nothing else.
            final AtomicReference<Runnable> example = new AtomicReference<>();
            CompletableFuture.completedFuture(null).whenCompleteAsync((result, failure) -> {}, example::set);
            responses = example.get().getClass();
        }

        @Override
        protected ExecutorService delegate() {
            return pool;
        }

        @Override
        public void execute(Runnable task) {
            (responses.isInstance(task) ? logThread : pool).execute(task);
        }
    }

    /** Keeps a signal until the only waiting thread has seen it. */
    private static final class LastingSignal extends AwaitForSignal {
        private static final long WAIT_SECONDS = 1;

        private final Semaphore signals = new Semaphore(1);

        LastingSignal() {
            super("commits");
        }

        @Override
        public boolean await(long time, TimeUnit unit) throws InterruptedException {
            return signals.drainPermits() > 0 || signals.tryAcquire(WAIT_SECONDS, TimeUnit.SECONDS);
        }

        @Override
        public void signal() {
            if (signals.availablePermits() == 0) {
                signals.release();
            }
        }
    }
}
