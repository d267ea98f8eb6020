package org.pgraft.tool.cli;

import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Waits for conditions, also while servers restart. */
public final class Wait {
    private static final long INTERVAL_MILLIS = 200;

    private Wait() {}

    /**
     * Repeats an attempt until it has a result, also after errors that are {@link ToolException#isTemporary temporary}.
     *
     * @return empty after the time limit
     * @throws ToolException if the last attempt has failed
     */
    public static <T> Optional<T> value(Duration limit, Supplier<Optional<T>> attempt) throws InterruptedException {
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
    public static boolean until(Duration limit, BooleanSupplier condition) throws InterruptedException {
        return value(limit, () -> Optional.of(condition.getAsBoolean()).filter(met -> met))
                .isPresent();
    }
}
