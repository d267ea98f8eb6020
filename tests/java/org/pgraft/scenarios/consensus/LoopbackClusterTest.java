package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.scenarios.ClusterTest;

/** The shortest way to a cluster: two servers on one machine, without TLS and without pgraft.allow_insecure. */
final class LoopbackClusterTest extends ClusterTest {
    private static final String START = """
        "$0/initdb" -D "$1/node$2" -U postgres --no-sync -A trust
        cat >>"$1/node$2/postgresql.conf" <<END
        port = 544$2
        unix_socket_directories = ''
        shared_preload_libraries = 'pgraft'
        pgraft.node_id = $2
        pgraft.address = '127.0.0.1'
        pgraft.port = 700$2
        END
        "$0/pg_ctl" -D "$1/node$2" -l "$1/node$2.log" start
        """;

    private NodeHost machine;

    @Test
    void when_two_servers_use_loopback_without_failover_then_they_need_no_setting_for_security() throws Exception {
        TestCluster cluster = TestCluster.withoutPreload();
        closeAfterTest(cluster);
        assumeTrue(cluster.isolationObstacle().isEmpty(), "the fixed ports need their own network");
        machine = cluster.node(1).host();
        try {
            for (int node = 1; node <= 2; node++) {
                shell(START, node, "");
                sql(node, "CREATE EXTENSION pgraft");
            }
            Await.until(
                    "node 2 has started",
                    () -> sql(2, "SELECT worker_state FROM pgraft_node_status()")
                            .equals("WAITING"));

            sql(1, "SELECT pgraft_init()");
            sql(1, "SELECT pgraft_add_node(2, '127.0.0.1', 7002)");

            sql(1, "SELECT pgraft_kv_put('key', 'value')");
            assertEquals("value", sql(2, "SELECT pgraft_kv_get('key')"));
            assertEquals("2", sql(1, "SELECT count(*) FROM pgraft_members() WHERE is_voter"));
        } finally {
            for (int node = 1; node <= 2; node++) {
                machine.run(machine.binaries() + "/pg_ctl", "-D", machine.directory() + "/node" + node, "stop");
            }
        }
    }

    /** The time limit allows for a busy machine. */
    private String sql(int node, String statement) {
        return shell(
                "PGOPTIONS=--pgraft.command_timeout=60s $0/psql -h 127.0.0.1 -p 544$2 -U postgres -XAtc \"$3\"",
                node,
                statement);
    }

    private String shell(String script, int node, String argument) {
        return machine.run(
                        "sh", "-ec", script, machine.binaries(), machine.directory(), Integer.toString(node), argument)
                .orFail(script)
                .text()
                .strip();
    }
}
