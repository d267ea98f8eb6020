package org.pgraft.scenarios.sites;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.harness.Machines.pgraft;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** Machines at the sites a and b, whose connection can fail. */
abstract class SitesFixture extends MachinesFixture {
    final List<TestNode> a = new ArrayList<>();
    final List<TestNode> b = new ArrayList<>();
    String token;

    @BeforeEach
    void requireNetworkFaults() {
        Optional<String> obstacle = machines.cluster().isolationObstacle();
        assumeTrue(obstacle.isEmpty(), () -> obstacle.orElseThrow());
    }

    /** Site a is active, and has a table with one row. */
    void form(int atA, int atB) throws Exception {
        token = Machines.token(pgraft(n1, "init", "--yes", "--site=a"));
        a.add(n1);
        n1.rows("CREATE TABLE orders AS SELECT 1 AS id");
        while (a.size() < atA) {
            a.add(joined(token));
        }
        while (b.size() < atB) {
            b.add(joined(token, "--site=b"));
        }
    }

    void disconnectSites() {
        a.forEach(node -> node.host().isolateFrom(b.stream().map(TestNode::host).toList()));
    }

    /** After its next start, the standby accepts no session until this transaction has ended. Commits a second row. */
    void overflowSavepoints(Session open, TestNode standby) throws Exception {
        open.run("BEGIN");
        for (int savepoint = 0; savepoint < 70; savepoint++) {
            open.run("SAVEPOINT s; INSERT INTO orders VALUES (0)");
        }
        n1.rows("CHECKPOINT");
        n1.rows("INSERT INTO orders VALUES (2)");
        awaitRows(List.of(standby), 2);
        standby.rows("CHECKPOINT");
    }

    static Matcher find(String pattern, String text) {
        Matcher found = Pattern.compile(pattern).matcher(text);
        assertTrue(found.find(), text);
        return found;
    }

    static String awaitOutput(TestNode node, String part, String... command) throws InterruptedException {
        return Await.value(
                "the command says " + part, () -> Machines.run(node, command).text(), text -> text.contains(part));
    }

    static void awaitNoLeader(TestNode node) throws InterruptedException {
        Await.until(node + " knows no leader", () -> node.number("SELECT pgraft_get_leader()") == 0);
    }

    static void awaitRows(List<TestNode> nodes, long rows) throws InterruptedException {
        for (TestNode node : nodes) {
            Await.value(
                    node + " has " + rows + " rows",
                    () -> node.number("SELECT count(*) FROM orders"),
                    found -> found == rows);
        }
    }

    static void awaitState(TestNode observer, TestNode server, String... states) throws InterruptedException {
        Await.value(
                server + " is " + String.join(" or ", states),
                () -> observer.text("SELECT state FROM pgraft.failover_status WHERE name = ?", server.name()),
                List.of(states)::contains);
    }

    static void awaitDetail(TestNode observer, TestNode server, String part) throws InterruptedException {
        Await.value(
                server + ": " + part,
                () -> observer.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", server.name()),
                detail -> detail.contains(part));
    }
}
