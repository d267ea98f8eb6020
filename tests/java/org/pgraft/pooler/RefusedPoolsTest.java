package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.pooler.Console.Pool;

/** Refused logins differ from slow ones, and from a pool whose connections are all busy. */
final class RefusedPoolsTest {
    private static final Pool BETWEEN_LOGINS = new Pool("app", 1, Duration.ZERO, false, false);
    private static final Pool IN_LOGIN = new Pool("app", 1, Duration.ZERO, false, true);
    private static final Pool BUSY = new Pool("app", 1, Duration.ZERO, true, false);

    private final RefusedPools refused = new RefusedPools();
    private long millis;

    private void observe(Pool pool, long forMillis) {
        for (long end = millis + forMillis; millis < end; millis += 10) {
            refused.see(List.of(pool), Duration.ofMillis(millis).toNanos());
        }
    }

    @Test
    void when_logins_fail_again_and_again_then_the_pool_is_refused_until_one_succeeds() {
        for (int i = 0; i < 4; i++) {
            assertFalse(refused.contains(BETWEEN_LOGINS));
            observe(IN_LOGIN, 20);
            observe(BETWEEN_LOGINS, 300);
        }
        assertTrue(refused.contains(BETWEEN_LOGINS));
        observe(BUSY, 10);
        observe(BETWEEN_LOGINS, 300);
        assertFalse(refused.contains(BETWEEN_LOGINS));
    }

    @Test
    void when_logins_are_slow_or_connections_are_busy_then_the_pool_is_not_refused() {
        observe(IN_LOGIN, 3000);
        observe(BETWEEN_LOGINS, 300);
        observe(IN_LOGIN, 3000);
        assertFalse(refused.contains(IN_LOGIN));
        observe(BUSY, 60_000);
        assertFalse(refused.contains(BUSY));
    }
}
