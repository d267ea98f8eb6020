package org.pgraft.database.query;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.pgraft.database.query.QueryRunner.Result;

final class RoleRepairTest {
    private final ScriptedRunner server = new ScriptedRunner();
    private final RoleRepair repair = new RoleRepair(server);

    @Test
    void when_roles_keep_changing_then_the_repair_waits_until_they_are_quiet() {
        server.results.put("template0", new Result("", "", false));
        server.run(30, now -> repair.tick(now, now));
        assertEquals(1, server.visited.size());

        long changed = server.nanos;
        server.run(59, now -> repair.tick(changed, now));
        assertEquals(2, server.visited.size());
        server.run(5, now -> repair.tick(changed, now));
        assertEquals(3, server.visited.size());
    }

    @Test
    void when_the_repair_fails_then_it_is_repeated_every_five_seconds() {
        server.results.put("template0", new Result("", "the process has ended without a result", false));
        server.run(12, now -> repair.tick(0, now));
        assertEquals(3, server.visited.size());
    }
}
