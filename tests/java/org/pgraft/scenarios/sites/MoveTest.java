package org.pgraft.scenarios.sites;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.pgraft;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.TestNode;

/** Machines get new addresses. Each one joins with an additional address, loses it, and moves to its usual one. */
final class MoveTest extends SitesFixture {
    private static String formerAddress(TestNode node) {
        return node.host().address().replaceFirst("\\d+$", Integer.toString(200 + node.number()));
    }

    private static String withFormerAddress(TestNode node) {
        node.host()
                .network("ip", "addr", "add", formerAddress(node) + "/24", "dev", "eth0")
                .orFail("ip addr add");
        return "--address=" + formerAddress(node);
    }

    private static void loseFormerAddress(TestNode node) throws Exception {
        node.kill();
        node.host()
                .network("ip", "addr", "del", formerAddress(node) + "/24", "dev", "eth0")
                .orFail("ip addr del");
    }

    private TestNode joinedAtFormerAddress() throws Exception {
        TestNode node = machines.add();
        pgraft(node, Machines.join(node, n1, token, withFormerAddress(node)));
        return node;
    }

    @Test
    @Tag("ci")
    void when_all_machines_have_new_addresses_then_one_command_on_each_loses_nothing() throws Exception {
        token = Machines.token(pgraft(n1, "init", "--yes", withFormerAddress(n1)));
        TestNode n2 = joinedAtFormerAddress();
        TestNode n3 = joinedAtFormerAddress();
        List<TestNode> all = List.of(n1, n2, n3);
        n1.rows("CREATE TABLE orders AS SELECT 1 AS id");
        n1.put("key", "kept");
        for (TestNode node : all) {
            loseFormerAddress(node);
        }

        assertContains(
                pgraft(n1, "move", "--yes", "--address=" + n1.host().address()),
                "pgraft move " + n1.host().address());
        for (TestNode node : List.of(n2, n3)) {
            assertContains(
                    pgraft(node, "move", "--yes", n1.host().address()),
                    node.name() + " works at " + node.host().address());
        }
        awaitRows(all, 1);
        assertEquals("kept", n3.get("key"));
        assertEquals(n2.host().address(), n3.text("SELECT address FROM pgraft_members() WHERE name = 'n2'"));

        TestNode primary = machines.database().primary();
        primary.kill();
        TestNode next = machines.database().successorOf(primary);
        primary.startServer();
        next.rows("INSERT INTO orders VALUES (2)");
        awaitRows(all, 2);
    }

    @Test
    void when_the_named_member_restarts_during_a_move_then_the_command_waits_for_it() throws Exception {
        token = Machines.token(pgraft(n1, "init", "--yes", withFormerAddress(n1)));
        TestNode n2 = joinedAtFormerAddress();
        TestNode n3 = joinedAtFormerAddress();
        for (TestNode node : List.of(n3, n2, n1)) {
            loseFormerAddress(node);
        }
        pgraft(n1, "move", "--yes", "--address=" + n1.host().address());
        n1.stop("fast");

        CompletableFuture<String> move = CompletableFuture.supplyAsync(
                () -> pgraft(n2, "move", "--yes", n1.host().address()));
        Await.until("n2 waits for the others", () -> n2.logOfToolStart().contains("waits for a majority"));
        n1.startServer();

        assertContains(move.get(), "n2 works at " + n2.host().address());
    }

    @Test
    void when_a_machine_is_cloned_then_the_clone_cannot_move_while_the_member_runs() throws Exception {
        form(3, 0);
        TestNode n3 = a.get(2);
        TestNode clone = machines.add();
        clone.stop("fast");
        n3.stop("fast");
        clone.host()
                .run(
                        "sh",
                        "-ec",
                        """
            rm -r "$1"
            for part in '' .pgraft .credentials; do cp -a "$0$part" "$1$part"; done
            sed -i "s|$0|$1|g; s|$2|$3|g" "$1"/*.conf "$1"/postmaster.opts
            """,
                        n3.data(),
                        clone.data(),
                        n3.host().directory(),
                        clone.host().directory())
                .orFail("copying");
        n3.startServer();
        awaitRows(a, 1);
        Await.until("n3 has started", () -> n3.get("key") == null);

        assertRefused(
                "so this machine is a copy",
                clone,
                "move",
                "--yes",
                "--address=" + clone.host().address());

        n3.stop("fast");
        assertContains(
                pgraft(clone, "move", "--dry-run", "--address=" + clone.host().address()),
                "on a copy, run pgraft detach");
        assertRefused("--yes", clone, "move", "--address=" + clone.host().address());
    }
}
