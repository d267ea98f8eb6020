package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.Command;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Other versions are installed while the servers run. They share a private copy of PostgreSQL and pgraft. */
@Tag("processes")
final class ReplacedFilesTest extends ClusterTest {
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

    private String root;
    private String libraries;
    private Build build;

    @BeforeEach
    void copyServer() {
        Assumptions.assumeFalse("containers".equals(System.getProperty("pgraft.test.backend")), "needs local servers");
        root = shell(COPY, Build.plain().binaries());
        libraries = root + shell("$PG_CONFIG --pkglibdir");
        build = new Build(root + shell("$PG_CONFIG --bindir"), Build.plain().disk());
    }

    @Test
    void when_the_jars_are_replaced_or_removed_then_the_server_continues_with_the_old_ones() throws Exception {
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
    @Tag("long")
    void when_the_jars_of_a_waiting_node_are_replaced_then_it_can_become_a_member() throws Exception {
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
