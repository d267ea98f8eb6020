package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.TestNode;

/** The usual case of {@code pgraft restore}. {@link RestoreCasesTest} has the others. */
final class PointInTimeTest extends BackupFixture {
    @Test
    void when_a_table_was_dropped_then_a_restore_brings_it_back_and_keeps_the_keys_and_the_old_files()
            throws Exception {
        start();
        backUp("monday");
        sql("CREATE DATABASE shop");
        final String time = order("boat");
        sql("DROP DATABASE shop", "DROP TABLE orders");
        cluster.primary().put("written", "later");

        assertContains(
                restore(time), "the last commit is", "will be lost: about ", "old-*", "the database is restored");

        order("map");
        assertOrders("boat map tent");
        cluster.primary().connectTo("shop").close();
        assertEquals("later", cluster.primary().get("written"));
        assertTrue(cluster.elections().stream().anyMatch(election -> election.contains("restored")));
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("ls", node.data() + "/pgsql_tmp_pgraft/pgsql_tmp/old-1/base")
                    .orFail("ls");
        }
    }
}
