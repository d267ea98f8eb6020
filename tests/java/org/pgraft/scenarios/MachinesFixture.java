package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.token;

import java.sql.SQLException;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.TestNode;

/** Base class of the tests that set up a cluster with the commands of {@code pgraft}. */
public abstract class MachinesFixture extends ClusterTest {
    protected Machines machines;
    protected TestNode n1;

    @BeforeEach
    void createFirstMachine() throws Exception {
        machines = new Machines();
        closeAfterTest(machines.cluster());
        n1 = machines.add();
    }

    /** Returns the token. */
    protected String init() {
        return token(pgraft(n1, "init", "--yes"));
    }

    /** Lets a new machine join through the first one. */
    protected TestNode joined(String token, String... options) throws Exception {
        TestNode node = machines.add();
        pgraft(node, join(node, n1, token, options));
        return node;
    }

    public static String voters(TestNode node) throws SQLException {
        return node.text("SELECT string_agg(name, ' ' ORDER BY name) FROM pgraft_members() WHERE is_voter");
    }

    public static void assertContains(String output, String... parts) {
        for (String part : parts) {
            assertTrue(output.contains(part), () -> part + " is missing in:\n" + output);
        }
    }

    public static void awaitWrite(TestNode node) throws InterruptedException {
        Await.until(node + " accepts writes", () -> node.number("SELECT txid_current()") > 0);
    }

    public static void awaitRejection(TestNode node) throws InterruptedException {
        Await.value(
                node + " is rejected",
                () -> node.text("SHOW pgraft.problem"),
                problem -> problem.contains("certificate"));
    }
}
