package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which transactions of a run count. */
final class PgBenchTest {
    private static final int SECOND = 1_000_000;

    @Test
    void when_clients_start_and_stop_at_different_times_then_only_the_time_in_which_all_run_counts() {
        List<PgBench.Done> all = new ArrayList<>();
        addClient(all, 1, 0, 20);
        addClient(all, 2, 7, 13);

        Sample sample = PgBench.lastSeconds(all, 5);

        assertEquals(10, sample.done(), "each client completes one transaction per second, from 9 to 13");
        assertEquals(2, sample.rate());
    }

    private static void addClient(List<PgBench.Done> all, int client, int first, int last) {
        for (int second = first; second <= last; second++) {
            all.add(new PgBench.Done(client, 1000, (long) second * SECOND));
        }
    }
}
