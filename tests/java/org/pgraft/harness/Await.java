package org.pgraft.harness;

import java.sql.SQLException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Predicate;

/** Waits until a condition holds. Tests use this class instead of sleeping for a fixed time. */
public final class Await {
    /** Long enough for a busy machine with two cores. */
    public static final Duration DEADLINE = Duration.ofSeconds(90);

    /** For a change of the primary on slow disks, which takes about a hundred fsyncs, one after the other. */
    public static final Duration SLOW_DEADLINE = Duration.ofMinutes(3);

    private static final long PAUSE_MILLIS_MIN = 50;
    private static final long PAUSE_MILLIS_MAX = 300;

    private Await() {}

    /**
     * Waits until a condition holds.
     *
     * @param what the condition, for the error message
     * @param condition evaluated repeatedly; an exception counts as false
     * @throws AssertionError if the condition does not hold before the deadline; the last exception is its cause
     */
    public static void until(String what, Callable<Boolean> condition) throws InterruptedException {
        value(what, condition, Boolean::booleanValue);
    }

    /**
     * Waits until a probe returns an expected value.
     *
     * @param what the condition, for the error message
     * @param probe called repeatedly; exceptions are ignored until the deadline
     * @param good whether the value is the expected one; never called with null
     * @return the first expected value
     * @throws AssertionError if the probe returns no expected value before the deadline
     */
    public static <T> T value(String what, Callable<T> probe, Predicate<? super T> good) throws InterruptedException {
        return value(what, DEADLINE, probe, good);
    }

    /** As above, with another deadline. */
    public static <T> T value(String what, Duration deadline, Callable<T> probe, Predicate<? super T> good)
            throws InterruptedException {
        return poll(what, deadline, PAUSE_MILLIS_MAX, probe, good);
    }

    /**
     * Repeats an order until the cluster accepts it. Each new reason for a refusal is printed.
     *
     * @param order must have no further effect if it is repeated
     */
    @SuppressWarnings("SystemOut") // a repetition must be visible in the output of the test
    public static <T> T accepted(String what, Callable<T> order) throws InterruptedException {
        Set<String> reasons = new HashSet<>();
        return value(
                what,
                () -> {
                    try {
                        return order.call();
                    } catch (SQLException refused) {
                        String reason = refused.getSQLState() + " "
                                + refused.getMessage().lines().findFirst().orElse("");
                        if (reasons.add(reason)) {
                            System.out.println("repeating until " + what + ": " + reason);
                        }
                        throw refused;
                    }
                },
                result -> !Boolean.FALSE.equals(result));
    }

    /** As {@link #until}, with short pauses only. For measurements, and for states that do not last. */
    public static void promptly(String what, Callable<Boolean> condition) throws InterruptedException {
        poll(what, DEADLINE, PAUSE_MILLIS_MIN, condition, Boolean::booleanValue);
    }

    /** The pauses grow, because most probes open sessions, and take CPU time from the servers that they wait for. */
    private static <T> T poll(
            String what, Duration deadline, long pauseMillisMax, Callable<T> probe, Predicate<? super T> good)
            throws InterruptedException {
        long start = System.nanoTime();
        long end = start + deadline.toNanos();
        T last = null;
        Exception failure = null;
        do {
            try {
                failure = null;
                last = probe.call();
                if (last != null && good.test(last)) {
                    return last;
                }
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception e) {
                failure = e;
            }
            long waitedMillis = Duration.ofNanos(System.nanoTime() - start).toMillis();
            Thread.sleep(Math.min(PAUSE_MILLIS_MIN + waitedMillis / 5, pauseMillisMax));
        } while (System.nanoTime() < end);
        throw new AssertionError(
                "timed out after " + deadline.toSeconds() + " s: " + what + "; last value: " + last, failure);
    }
}
