package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.localserver.ClientProbe;
import org.pgraft.database.localserver.PostgresServer.Probe;
import org.pgraft.database.rules.ServerReport.Fault;

/** When a server counts as one that clients cannot use. Times are in milliseconds. */
final class ClientProbeTest {
    private static final long LIMIT = 5000;
    private static final long PAUSE = 2000;
    private static final long START = 1_000_000;

    private boolean busy;
    private final ClientProbe probe = new ClientProbe(step -> busy);
    private long now = START;
    private Pace pace = Pace.FAST;

    /** Returns after how much time a fault is found; the whole time if there is none. */
    private long passUntilFault(long millis, long round, long succeeded, Fault next) {
        final long start = now;
        while (now - start < millis) {
            now += round;
            if (check(succeeded, next) != Fault.NONE) {
                break;
            }
        }
        return now - start;
    }

    private Fault check(long succeeded, Fault next) {
        return probe.check(
                new Probe(TimeUnit.MILLISECONDS.toNanos(succeeded), next),
                pace.millis,
                TimeUnit.MILLISECONDS.toNanos(now));
    }

    @Test
    void when_the_probe_pauses_then_the_engine_expects_the_same_interval() throws IOException {
        assertTrue(Files.readAllLines(Path.of("native/probe/probe.c")).stream()
                .anyMatch(line -> line.matches("#define INTERVAL_MS\\s+" + PAUSE)));
    }

    @Test
    void when_a_step_does_not_end_then_it_is_the_fault_until_it_makes_progress() {
        check(START, Fault.CONNECTIONS);
        assertEquals(LIMIT + 50, passUntilFault(2 * LIMIT, 50, START, Fault.WAL));
        assertEquals(Fault.WAL, check(START, Fault.WAL));
        assertEquals(Fault.NONE, check(now, Fault.CONNECTIONS));
    }

    @Test
    void when_the_probe_pauses_between_two_attempts_then_that_time_does_not_count() {
        check(START, Fault.CONNECTIONS);
        assertEquals(PAUSE + LIMIT + 50, passUntilFault(2 * LIMIT, 50, START, Fault.CONNECTIONS));
    }

    @Test
    void when_the_probe_has_never_succeeded_then_there_is_no_fault() {
        assertEquals(2 * LIMIT, passUntilFault(2 * LIMIT, 50, 0, Fault.CONNECTIONS));
    }

    @Test
    void when_the_machine_is_overloaded_then_the_server_has_more_time() {
        check(START, Fault.CONNECTIONS);
        assertEquals(5 * (LIMIT + 200), passUntilFault(10 * LIMIT, 1000, START, Fault.WAL));
    }

    @Test
    void when_the_node_was_idle_then_a_fault_is_found_after_the_same_time() {
        check(START, Fault.CONNECTIONS);
        final long succeeded = START + 100;
        pace = Pace.IDLE;
        passUntilFault(2 * pace.millis, pace.millis, succeeded, Fault.WAL);
        assertTrue(probe.isLate());

        pace = Pace.FAST;
        passUntilFault(LIMIT, pace.millis, succeeded, Fault.WAL);
        assertEquals(LIMIT + 50, now - succeeded);
    }

    @Test
    void when_the_disk_is_busy_then_a_step_may_take_more_than_a_minute_but_not_for_ever() {
        busy = true;
        check(START, Fault.CONNECTIONS);

        assertEquals(100_000, passUntilFault(100_000, 50, START, Fault.WAL));
        assertTrue(passUntilFault(20_000, 50, START, Fault.WAL) < 20_000);
    }

    @Test
    void when_a_busy_disk_is_full_then_it_gets_no_more_time() {
        busy = true;
        check(START, Fault.CONNECTIONS);

        assertEquals(LIMIT + 50, passUntilFault(2 * LIMIT, 50, START, Fault.SPACE));
    }
}
