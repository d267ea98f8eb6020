package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.Command;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PatchedBuild;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Other versions are installed while the servers run. They share a private copy of PostgreSQL and pgraft. */
final class ReplacedProgramsTest extends ClusterTest {
    /** The copy is deleted with the staged server. */
    private static final String COPY = """
        staged=${1%"$("$PG_CONFIG" --bindir)"}
        root=$(mktemp -d -p "$staged")
        chmod 755 "$root"
        for path in $("$PG_CONFIG" --bindir --pkglibdir --sharedir); do
          mkdir -p "$root${path%/*}"
          cp -al "$staged$path" "$root${path%/*}"
        done
        echo "$root"
        """;

    /** Installs pgraft from the build $2. All its libraries get other names, as if they were updated. */
    private static final String INSTALL = """
        from=${2%"$("$PG_CONFIG" --bindir)"}$("$PG_CONFIG" --pkglibdir)
        target=$(mktemp -d -p "$1")
        mkdir "$target/lib"
        ln -s "$from/pgraft.so" "$from/pgraft/pgraft.jar" "$PGRAFT_TARGET/tool" "$target"
        for jar in "$PGRAFT_TARGET"/lib/*.jar; do ln -s "$jar" "$target/lib/next-${jar##*/}"; done
        make -s -C "$3" -f native/pgxs.mk srcdir=. TARGET="$target" DESTDIR="$1" install
        """;

    /** The worker can close other files during the search. */
    private static final String ENGINE_CHECKSUM =
            "cksum <$(find /proc/$1/fd -lname '*pgraft.jar*' 2>/dev/null | head -n 1)";

    private static final String RESTARTS = "SELECT count(restart) FROM pgraft_failover_status()";

    private String root;
    private String libraries;
    private Build build;

    @BeforeEach
    void copyServer() {
        root = shell(COPY, Build.plain().binaries());
        libraries = root + shell("$PG_CONFIG --pkglibdir");
        build = new Build(root + shell("$PG_CONFIG --bindir"), Build.plain().disk());
    }

    @Test
    void when_the_jars_are_replaced_or_removed_then_the_server_continues_with_the_old_ones() throws Exception {
        build.assumeOwnLibraries();
        TestNode node = closeAfterTest(TestCluster.prepared(1, Map.of(), build)).node(1);
        node.start();
        Await.until("the node leads", node::leads);
        node.put("key", "value");

        CompletableFuture<Void> installation = CompletableFuture.runAsync(() -> install(Build.plain()));
        while (!installation.isDone()) {
            // Each new session looks for pgraft.so.
            try (Session session = node.connect()) {
                session.rows("SELECT pgraft_is_leader()");
            }
        }
        installation.get();
        assertEquals("pgraft.jar", shell("cd \"$1\"/pgraft; ls *.jar | grep -v ^next-", libraries));

        shell("rm -r \"$1\"/pgraft", libraries);
        crashWorker(node, "ABRT");
        assertEquals("value", node.get("key"));
    }

    /** The engine loads some native libraries and resources only when it becomes a member. */
    @Test
    void when_the_jars_of_a_waiting_node_are_replaced_then_it_can_become_a_member() throws Exception {
        build.assumeOwnLibraries();
        TestCluster cluster = cluster(1);
        TestNode node = cluster.addWaitingNode();
        node.stop("fast");
        node.setBuild(build);
        node.start();
        node.awaitState("WAITING");
        install(Build.plain());
        Await.until(
                "the node is added",
                () -> cluster.node(1).truth("SELECT pgraft_add_node(" + node.sqlArguments() + ")"));
        Await.until("the node has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
    }

    @Test
    void when_pgraft_is_upgraded_under_load_then_the_old_version_runs_until_a_rolling_restart() throws Exception {
        Build newer = PatchedBuild.of(PatchedBuild.NEXT_VERSION, Build.plain());
        FailoverCluster cluster = FailoverCluster.started(Map.of(), build);
        closeAfterTest(cluster.cluster());
        String older = installedEngine();
        TableLoad.during(cluster, 2, 20, load -> {
                    install(newer);
                    assertNotEquals(older, installedEngine());
                    load.awaitMore(20);
                    assertEquals(List.of(), load.errors());

                    // After SIGKILL, the postmaster restarts all processes.
                    crashWorker(cluster.standbys().get(0), "KILL");
                    cluster.awaitStreaming();
                    crashWorker(cluster.standbys().get(1), "ABRT");
                    assertEngines(cluster, older);

                    Await.until(
                            "the restarts are pending",
                            () -> cluster.primary().number(RESTARTS + " WHERE restart = 'pending'") == 3);
                    Await.until(
                            "the doctor says why",
                            () -> cluster.primary()
                                    .rows("SELECT problem FROM pgraft_doctor()")
                                    .toString()
                                    .contains("an update of"));
                    restartPending(cluster);
                    assertEngines(cluster, installedEngine());
                    Await.until(
                            "it is confirmed", () -> cluster.primary().truth("SELECT pgraft_confirm_version('1.1')"));
                    Await.until("new features work", () -> cluster.primary().truth("SELECT pgraft_kv_compact(0)"));
                    load.awaitMore(20);
                })
                .assertKept();
    }

    @Test
    void when_postgres_or_java_is_replaced_on_a_server_then_only_this_server_restarts() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        TestNode updated = cluster.nodes().get(2);
        String libjvm = root + "/java/lib/server/libjvm.so";
        shell(JavaUpdateTest.COPY, root + "/java");
        updated.setBuild(build);
        updated.set("pgraft.libjvm", libjvm);
        cluster.form();
        TestNode other = cluster.nodes().get(0);
        cluster.makePrimary(other);
        cluster.awaitStreaming();
        long worker = other.worker();
        for (String file : List.of(build.binaries() + "/postgres", libjvm)) {
            shell("cp -p \"$1\" \"$1.new\"; mv \"$1.new\" \"$1\"", file);
            assertTrue(mapsDeleted(updated, file));
            long outdated = updated.worker();
            restartPending(cluster);
            assertNotEquals(outdated, updated.worker());
            assertFalse(mapsDeleted(updated, file));
        }
        assertEquals(worker, other.worker());
    }

    private static void restartPending(FailoverCluster cluster) throws Exception {
        cluster.primary().rows("SELECT pgraft_restart(pending_only => true)");
        Await.until(
                "the servers have restarted",
                () -> cluster.primary().number(RESTARTS + " HAVING every(state IS NOT NULL)") == 0);
        cluster.awaitStreaming();
    }

    private static boolean mapsDeleted(TestNode node, String file) throws Exception {
        return shell("cat /proc/$1/maps", Long.toString(node.worker())).contains(file + " (deleted)");
    }

    private String installedEngine() {
        return shell("cksum <\"$1\"/pgraft/pgraft.jar", libraries);
    }

    private static void assertEngines(FailoverCluster cluster, String checksum) throws Exception {
        for (TestNode node : cluster.nodes()) {
            assertEquals(checksum, shell(ENGINE_CHECKSUM, Long.toString(node.worker())), node.name());
        }
    }

    private void install(Build source) {
        shell(INSTALL, root, source.binaries(), System.getProperty("user.dir"));
    }

    private static void crashWorker(TestNode node, String signal) throws Exception {
        long crashed = node.worker();
        node.signal(crashed, signal);
        Await.until(
                node + " has returned",
                () -> node.worker() != crashed && node.truth("SELECT pgraft_log_sync_with_leader()"));
    }

    private static String shell(String script, String... arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-ec", script, "sh"));
        command.addAll(List.of(arguments));
        return Command.run(command).orFail(script).text().strip();
    }
}
