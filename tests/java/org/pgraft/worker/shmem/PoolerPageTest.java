package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.worker.shmem.PoolerPage.Pooler;

/** Reads the reports of poolers where the C code writes them. */
final class PoolerPageTest {
    private final SharedArea area = new SharedArea();
    private final PoolerPage page = new PoolerPage(area.shared(), area.layout());

    @Test
    void when_sessions_have_reported_then_those_that_still_exist_are_read_in_order() {
        final Pooler web = new Pooler("web", "10.0.0.8", "PgBouncer 1.24.1", 1, 17, 1000, 41);
        final Pooler batch = new Pooler("b".repeat(63), "[local]", "", -1, -1, 2000, 42);
        write(0, web);
        write(1, new Pooler("ended", "10.0.0.9", "", -1, 0, 3000, 0));
        write(SharedArea.POOLERS - 1, batch);

        assertEquals(List.of(batch, web), page.read());
    }

    @Test
    void when_an_agent_is_silent_or_does_not_reach_its_pooler_then_the_pooler_is_not_up() {
        final Pooler pooler = new Pooler("web", "", "PgBouncer 1.24.1", -1, 0, 1000, 41);

        assertTrue(pooler.isUp(1000 + PoolerPage.SILENCE_MILLIS));
        assertFalse(pooler.isUp(1001 + PoolerPage.SILENCE_MILLIS));
        assertFalse(new Pooler("web", "", "", -1, -1, 1000, 41).isUp(1000));
    }

    private void write(int number, Pooler pooler) {
        area.memory.putLong(area.pooler(number, "pid"), pooler.pid());
        area.memory.putLong(area.pooler(number, "reported_ms"), pooler.reportedMillis());
        area.memory.putLong(area.pooler(number, "paused"), pooler.paused());
        area.memory.putLong(area.pooler(number, "waiting_clients"), pooler.waitingClients());
        area.memory.put(area.pooler(number, "name"), pooler.name().getBytes(StandardCharsets.UTF_8));
        area.memory.put(area.pooler(number, "address"), pooler.address().getBytes(StandardCharsets.UTF_8));
        area.memory.put(area.pooler(number, "version"), pooler.version().getBytes(StandardCharsets.UTF_8));
    }
}
