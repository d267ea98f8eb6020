package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A package manager replaces Java while the servers run. The servers use a private copy of Java. */
final class JavaUpdateTest extends ClusterTest {
    /** Java finds its directory by the real paths of these files. Links suffice for the others. */
    static final String COPY = """
        home=$(dirname "$(dirname "$(realpath "$(command -v java)")")")
        mkdir -p "$1/lib/server" "$1/bin"
        cp "$home"/bin/java "$1/bin"
        cp "$home"/lib/server/libjvm.so "$1/lib/server"
        cp "$home"/lib/jspawnhelper "$home"/lib/libjli.so "$home"/lib/libjava.so "$1/lib"
        for file in "$home"/* "$home"/lib/*; do
          [ -e "$1/${file#"$home"/}" ] || ln -s "$file" "$1/${file#"$home"/}"
        done
        """;

    /** The helper of another version of Java refuses to start programs. */
    private static final String UPDATE = """
        rm "$1/lib/jspawnhelper"
        printf '#!/bin/sh\\nexit 1\\n' >"$1/lib/jspawnhelper"
        chmod +x "$1/lib/jspawnhelper"
        """;

    private static final String OLD = """
        mkdir -p "$1/lib/server" "$1/bin"
        install /dev/null "$1/bin/java"
        touch "$1/lib/server/libjvm.so"
        echo 'JAVA_VERSION="21.0.9"' >"$1/release"
        """;

    private static final String CLOSED_JARS = """
        open=$(readlink /proc/"$1"/fd/* || true)
        engine=$(echo "$open" | grep -m 1 /pgraft.jar)
        ls "${engine%/*}"/*.jar | grep -vxF "$open" || true
        """;

    @Test
    void when_java_is_too_old_then_the_worker_and_the_program_say_so() throws Exception {
        TestNode node = closeAfterTest(TestCluster.waiting(1)).node(1);
        String home = java(node);
        node.host().run("sh", "-ec", OLD, "sh", home).orFail("creating an old Java");
        node.set("pgraft.libjvm", home + "/lib/server/libjvm.so");
        node.stop("fast");
        node.startServer();
        Await.until("the worker names the release", () -> node.logged("belongs to Java 21; set pgraft.libjvm") > 0);

        String launcher = Files.readString(Path.of("packaging/installed/pgraft"));
        Output output = node.host().run("env", "JAVA_HOME=" + home, "sh", "-c", launcher, home + "/pgraft");
        assertEquals(1, output.status());
        assertTrue(output.text().contains("is too old; install Java 25 or later"), output.text());
    }

    @Test
    void when_java_was_updated_without_a_restart_then_role_commands_and_copies_work() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.host().run("sh", "-ec", COPY, "sh", java(node)).orFail("copying Java");
            node.set("pgraft.libjvm", java(node) + "/lib/server/libjvm.so");
            node.set("pgraft.role_command", "echo >>" + calls(node));
        }
        cluster.form();
        for (TestNode node : cluster.nodes()) {
            // An update of pgraft removes its old jars. The worker can use those that it has opened.
            String worker = Long.toString(node.worker());
            assertEquals(
                    "",
                    node.host()
                            .run("sh", "-ec", CLOSED_JARS, "sh", worker)
                            .orFail("ls")
                            .text());
            node.host().run("sh", "-ec", UPDATE, "sh", java(node)).orFail("updating Java");
        }

        TestNode failed = cluster.primary();
        cluster.kill(failed);
        TestNode next = cluster.primary();
        Await.until(
                "the role command has run",
                () -> next.host().run("grep", "-q", "^primary", calls(next)).status() == 0);

        cluster.start(failed);
        cluster.awaitRecordedQuorum();
        TestNode standby = cluster.cluster().others(failed, next).get(0);
        standby.write(standby.data() + "/base/old_file", "");
        next.rows("SELECT pgraft_reinit(?)", standby.name());
        Await.until(
                "the copy is in use", () -> standby.truth("SELECT (pg_stat_file('base/old_file', true)).size IS NULL"));
        cluster.awaitStreaming();

        next.host().run("rm", "-r", java(next)).orFail("removing Java");
        next.rows("SELECT pgraft_switchover()");
        Await.until(
                "the switchover is postponed",
                () -> next.logged("postponing the switchover: this server would not start again") > 0);
        assertEquals(1, next.logged("pgraft.libjvm: cannot read file"));
    }

    private static String java(TestNode node) {
        return node.host().directory() + "/java";
    }

    private static String calls(TestNode node) {
        return node.host().directory() + "/calls";
    }
}
