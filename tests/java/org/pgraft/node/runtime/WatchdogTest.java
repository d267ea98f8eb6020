package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** The watchdog detects hanging tasks, but not idle ones or a suspended process. */
final class WatchdogTest {
    private static final long LIMIT_MILLIS = 2_000;
    private static final long STEP_MILLIS = 1_000;

    private final AtomicLong now = new AtomicLong(1);
    private final Watchdog watch = new Watchdog(now::get, LIMIT_MILLIS, () -> false);

    @Test
    void when_an_executor_hangs_then_it_is_overdue() {
        final List<Runnable> tasks = new ArrayList<>();
        watch.addTasks("it hangs", tasks::add);
        assertEquals(Optional.empty(), after(LIMIT_MILLIS));
        assertEquals(Optional.of("it hangs"), after(LIMIT_MILLIS));
        assertEquals(1, tasks.size(), "one task at a time");
        tasks.remove(0).run();
        assertEquals(Optional.empty(), after(STEP_MILLIS));
    }

    @Test
    void when_an_executor_works_then_it_gets_about_one_task_per_second() {
        final AtomicLong count = new AtomicLong();
        watch.addTasks("it hangs", task -> {
            count.incrementAndGet();
            task.run();
        });
        assertEquals(Optional.empty(), after(10 * LIMIT_MILLIS));
        assertEquals(20, count.get(), 1);
    }

    @Test
    void when_a_counter_lags_then_it_is_overdue_unless_it_advances() {
        final AtomicLong done = new AtomicLong();
        final AtomicLong due = new AtomicLong();
        watch.addProgress("it stays", done::get, due::get);
        assertEquals(Optional.empty(), after(10 * LIMIT_MILLIS));
        due.set(100);
        for (int i = 0; i < 10; i++) {
            assertEquals(Optional.empty(), after(LIMIT_MILLIS / 2));
            done.incrementAndGet();
        }
        assertEquals(Optional.of("it stays"), after(2 * LIMIT_MILLIS));
        done.set(100);
        assertEquals(Optional.empty(), after(10 * LIMIT_MILLIS));
    }

    @Test
    void when_the_process_was_suspended_then_nothing_is_overdue() {
        watch.addTasks("it hangs", task -> {
            // Never runs.
        });
        assertEquals(Optional.empty(), after(STEP_MILLIS));
        now.addAndGet(TimeUnit.HOURS.toNanos(1));
        assertEquals(Optional.empty(), watch.overdue());
    }

    @Test
    void when_the_limit_is_raised_then_it_applies_at_once() {
        watch.add("never", () -> false);
        assertEquals(Optional.of("never"), after(2 * LIMIT_MILLIS));
        watch.setLimit(4 * LIMIT_MILLIS);
        assertEquals(Optional.empty(), after(STEP_MILLIS));
    }

    /** The result after calls every second for some time. */
    private Optional<String> after(long millis) {
        Optional<String> overdue = Optional.empty();
        for (long waited = 0; waited < millis; waited += STEP_MILLIS) {
            now.addAndGet(TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS));
            overdue = watch.overdue();
        }
        return overdue;
    }
}
