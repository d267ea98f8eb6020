package org.pgraft.node.runtime;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Decides when the server log mentions a problem: when it has lasted for a while, when its reason has changed, and
 * again after growing pauses. Elections and restarts end before that.
 *
 * <p>Not thread-safe.
 */
public final class LastingProblem {
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long FIRST_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long PAUSE_NANOS_MAX = TimeUnit.HOURS.toNanos(1);

    /** Progress is no new reason, and neither is another process id. */
    private static final Pattern NUMBERS = Pattern.compile("\\d+ (?:s|%)|\\d{4,}");

    /** The reasons since the problem began. It can alternate between them. */
    private final Set<String> reasons = new HashSet<>();

    private boolean lasts;
    private long dueNanos;
    private long pauseNanos;

    /**
     * Returns whether to log the problem now. Must be called regularly.
     *
     * @param reason empty if there is no problem
     */
    public boolean isDue(String reason, long nowNanos) {
        if (reason.isEmpty()) {
            lasts = false;
            return false;
        }
        if (!lasts) {
            lasts = true;
            reasons.clear();
            dueNanos = nowNanos + PATIENCE_NANOS;
            pauseNanos = FIRST_PAUSE_NANOS;
        }
        if (reasons.add(NUMBERS.matcher(reason).replaceAll(""))) {
            dueNanos = Math.min(dueNanos, nowNanos + PATIENCE_NANOS);
        }
        if (nowNanos < dueNanos) {
            return false;
        }
        dueNanos = nowNanos + pauseNanos;
        pauseNanos = Math.min(2 * pauseNanos, PAUSE_NANOS_MAX);
        return true;
    }
}
