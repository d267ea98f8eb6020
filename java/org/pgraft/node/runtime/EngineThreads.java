package org.pgraft.node.runtime;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.node.protocol.Responses;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the threads of the engine. All are daemon threads, so that none keeps the process alive. Stateless. */
public final class EngineThreads {
    private static final Logger LOG = LoggerFactory.getLogger(EngineThreads.class);

    private static final long POLL_MILLIS = 10;
    private static final long LAST_WAIT_MILLIS = 200;

    private EngineThreads() {}

    /** Creates an executor with one daemon thread. It discards tasks after its shutdown. */
    public static ScheduledExecutorService single(String name) {
        final ScheduledThreadPoolExecutor executor = new FailFast(name);
        executor.setRemoveOnCancelPolicy(true);
        executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        return executor;
    }

    /** Creates an executor that starts a daemon thread for each task. Use it for rare tasks that can block. */
    public static Executor blocking(String name) {
        return task -> daemon(name, task).start();
    }

    /** Creates a daemon thread. */
    public static Thread daemon(String name, Runnable task) {
        final Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    /** Passes an exception that no caller handles to the default handler, which ends the engine. */
    public static void uncaught(Throwable thrown) {
        final Thread.UncaughtExceptionHandler handler = Thread.getDefaultUncaughtExceptionHandler();
        if (handler == null) {
            LOG.error("a task of the engine failed", thrown);
        } else {
            handler.uncaughtException(Thread.currentThread(), thrown);
        }
    }

    /**
     * Computes a response on an executor. An unexpected exception goes to {@link #uncaught}, and the response is
     * "outcome unknown".
     */
    public static CompletableFuture<ByteBuffer> respond(Executor executor, Supplier<ByteBuffer> work) {
        return CompletableFuture.supplyAsync(work, executor).exceptionally(thrown -> {
            uncaught(cause(thrown));
            return Responses.error(Errors.requestFailed());
        });
    }

    /** The exception with which a future has failed. Dependent futures receive it in a {@link CompletionException}. */
    public static Throwable cause(Throwable thrown) {
        return thrown instanceof CompletionException && thrown.getCause() != null ? thrown.getCause() : thrown;
    }

    /**
     * An executor with one thread. Exceptions of its tasks go to {@link #uncaught}. By default, they would be stored in
     * a future that nothing reads.
     */
    private static final class FailFast extends ScheduledThreadPoolExecutor {
        FailFast(String name) {
            super(1, task -> daemon(name, task), new DiscardPolicy());
        }

        @Override
        protected void afterExecute(Runnable task, Throwable thrown) {
            super.afterExecute(task, thrown);
            if (thrown != null) {
                uncaught(thrown);
            } else if (task instanceof Future<?> future && future.isDone() && !future.isCancelled()) {
                try {
                    future.get();
                } catch (ExecutionException e) {
                    uncaught(e.getCause());
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }
        }
    }

    /** An action that may throw. */
    @FunctionalInterface
    public interface Action {
        void run() throws Exception;
    }

    /**
     * Runs {@code action} on a new daemon thread and waits for it, for at most {@code millis}. If {@code enough}
     * returns true earlier, it only waits a moment longer.
     */
    public static void within(long millis, String name, Action action, BooleanSupplier enough) {
        final Thread thread = daemon(name, () -> {
            try {
                action.run();
            } catch (Exception e) {
                LOG.warn("{} failed", name, e);
            }
        });
        thread.start();
        try {
            for (long waited = 0;
                    waited < millis && thread.isAlive() && !enough.getAsBoolean();
                    waited += POLL_MILLIS) {
                thread.join(POLL_MILLIS);
            }
            if (thread.isAlive() && !enough.getAsBoolean()) {
                LOG.warn("{} takes longer than {} ms; it continues in the background", name, millis);
            }
            thread.join(LAST_WAIT_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
