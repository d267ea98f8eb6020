package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class EngineTasksTest {
    private final Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();
    private final List<Throwable> uncaught = new ArrayList<>();

    @AfterEach
    void restoreHandler() {
        Thread.setDefaultUncaughtExceptionHandler(before);
    }

    /** Otherwise, an error would only stop the writes of this node. */
    @Test
    void when_a_task_fails_then_the_engine_learns_of_it() {
        Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> uncaught.add(thrown));
        final ManualScheduler thread = new ManualScheduler();
        final EngineTasks tasks = new EngineTasks(thread);
        final IllegalStateException failure = new IllegalStateException("test");
        final Runnable failing = () -> {
            throw failure;
        };
        tasks.execute(failing);
        tasks.schedule(failing, 1);
        thread.runDue(1);
        assertEquals(List.of(failure, failure), uncaught);
    }

    @Test
    void when_the_thread_has_ended_then_tasks_are_discarded() {
        final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
        thread.shutdown();
        final EngineTasks tasks = new EngineTasks(thread);
        final Runnable unexpected = () -> uncaught.add(new AssertionError("not expected"));
        tasks.execute(unexpected);
        tasks.schedule(unexpected, 1);
        assertEquals(List.of(), uncaught);
    }
}
