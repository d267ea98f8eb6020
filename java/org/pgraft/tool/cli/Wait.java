package org.pgraft.tool.cli;

import java.time.Duration;
import java.util.Optional;

/** Waits for conditions, also while servers restart. */
public final class Wait {
    private static final long INTERVAL_MILLIS = 200;

    private Wait() {}

    /** What is repeated. Its checked exceptions end the wait. */
    public interface Attempt<T, E extends Exception> {
        T get() throws E, InterruptedException;
    }

    /**
     * Repeats an attempt until it has a result, also after errors that are {@link ToolException#isTemporary temporary}.
     *
     * @return empty after the time limit
     * @throws ToolException if the last attempt has failed
     */
    public static <T, E extends Exception> Optional<T> value(Duration limit, Attempt<Optional<T>, E> attempt)
            throws E, InterruptedException {
        final long deadline = System.nanoTime() + limit.toNanos();
        while (true) {
            final boolean last = System.nanoTime() - deadline >= 0;
            try {
                final Optional<T> result = attempt.get();
                if (result.isPresent() || last) {
                    return result;
                }
            } catch (ToolException e) {
                if (last || !e.isTemporary()) {
                    throw e;
                }
            }
            Thread.sleep(INTERVAL_MILLIS);
        }
    }

    /** Like {@link #value}; false after the time limit. */
    public static <E extends Exception> boolean until(Duration limit, Attempt<Boolean, E> condition)
            throws E, InterruptedException {
        return value(limit, () -> Optional.of(condition.get()).filter(met -> met))
                .isPresent();
    }

    /** Like {@link #value}, for an attempt that has a result unless it fails. */
    public static <T, E extends Exception> T retry(Duration limit, Attempt<T, E> attempt)
            throws E, InterruptedException {
        return value(limit, () -> Optional.of(attempt.get())).orElseThrow();
    }
}
