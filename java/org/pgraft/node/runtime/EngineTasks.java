package org.pgraft.node.runtime;

import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * Runs tasks of the engine on a thread of a library. As with the threads of {@link EngineThreads}, exceptions go to
 * {@link EngineThreads#uncaught}, and tasks are discarded after the thread has ended.
 *
 * <p>As thread-safe as the thread's executor.
 */
public final class EngineTasks implements Executor {
    private final ScheduledExecutorService thread;

    public EngineTasks(ScheduledExecutorService thread) {
        this.thread = thread;
    }

    @Override
    public void execute(Runnable task) {
        try {
            thread.execute(() -> run(task));
        } catch (RejectedExecutionException e) {
            // The engine has stopped.
        }
    }

    /** Runs a task later. Returns null if the thread has ended. */
    public ScheduledFuture<?> schedule(Runnable task, long delayNanos) {
        try {
            return thread.schedule(() -> run(task), delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            return null;
        }
    }

    private static void run(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            EngineThreads.uncaught(e);
        }
    }
}
