package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Output;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.scenarios.ClusterTest;

/** {@code pgraft pooler setup}: roles, passwords, TLS and errors. */
final class PoolerSetupTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    @Tag("containers")
    void when_roles_and_databases_change_then_the_pooler_needs_no_change(FailoverCluster cluster) throws Exception {
        try (TestPooler pooler = TestPooler.started(cluster);
                Session admin = cluster.awaitSession()) {
            admin.run("CREATE ROLE later LOGIN PASSWORD 'first'");
            pooler.connect("later", "first", "postgres").close();
            admin.run("ALTER ROLE later PASSWORD 'second'");
            pooler.connect("later", "second", "postgres").close();
            assertThrows(SQLException.class, () -> pooler.connect("later", "first", "postgres"));
            admin.run("ALTER ROLE later SUPERUSER");
            assertThrows(SQLException.class, () -> pooler.connect("later", "second", "postgres"));

            assertEquals(
                    List.of(List.of("pgraft_pooler_password"), List.of("pgraft_pooler_poll")),
                    admin.rows("""
                        SELECT proname FROM pg_proc
                         WHERE has_function_privilege(?, oid, 'EXECUTE')
                           AND NOT has_function_privilege('public', oid, 'EXECUTE') ORDER BY 1\
                        """, TestPooler.ROLE));
            if (pooler.preparesStatements()) {
                admin.run("CREATE DATABASE later");
                try (Session session = pooler.connect("app", "secret", "later")) {
                    assertEquals("later", session.text("SELECT current_database()"));
                }
            }
        }
    }

    @Test
    void when_there_are_locks_defaults_and_old_dumps_then_the_pooler_works(FailoverCluster cluster) throws Exception {
        try (TestPooler pooler = TestPooler.prepared(cluster);
                Session admin = cluster.awaitSession()) {
            admin.run("BEGIN; SET LOCAL role = app; GRANT CONNECT ON DATABASE postgres TO app");
            assertTrue(pooler.setUp().orFail("setup").text().contains("an open transaction"));
            admin.run("ROLLBACK");

            String change = "ALTER ROLE " + TestPooler.ROLE;
            String secret = "SELECT quote_literal(rolpassword) FROM pg_authid WHERE rolname = ?";
            admin.run(change + " PASSWORD " + admin.text(secret, TestPooler.ROLE));
            assertEquals(
                    "42939",
                    admin.failure(change + " PASSWORD " + admin.text(secret, "app"))
                            .getSQLState());
            admin.run(change + " SET local_preload_libraries = missing");

            pooler.run();
            pooler.connect().close();
        }
    }

    @Test
    void when_the_main_process_was_killed_then_the_next_one_takes_over_and_stops_gracefully(FailoverCluster cluster)
            throws Exception {
        try (TestPooler pooler = TestPooler.started(cluster)) {
            NodeHost host = pooler.machine().host();
            String program = host.binaries() + "/pgraft";
            String directory = host.directory() + "/pooler";
            assertFails(1, "is already running", host.run(program, "pooler", "run", "--dir", directory));
            pooler.signal("run", "KILL");
            assertFails(1, "is not running", host.run(program, "pooler", "reload", "--dir", directory));

            pooler.run();
            try (Session session = pooler.connect()) {
                session.run("BEGIN");
                pooler.signal("run", "TERM");
                pooler.await("all PgBouncers stop", () -> pooler.logged("got SIGINT") == 3);
                session.run("COMMIT");
            }
            pooler.await(
                    "it has stopped",
                    () -> host.run("test", "-e", directory + "/state/run.pid").status() != 0);
            assertEquals(0, pooler.logged("has ended"), pooler::log);
        }
    }

    @Test
    void when_setup_cannot_work_then_it_names_the_remedy(FailoverCluster cluster) throws Exception {
        try (TestPooler pooler = TestPooler.prepared(cluster)) {
            assertFails(2, "Specify 3 to 9999 seconds", pooler.setUp("--max-lag", "1"));
            assertFails(2, "with spaces between them", pooler.setUp("a,b,c"));
            assertFails(1, "cannot read /missing", pooler.setUp("--server-ca", "/missing"));
            assertFails(1, "set PGPASSWORD", pooler.setUp("--user", "app"));
            pooler.setUp("--dry-run").orFail("dry run");
            pooler.machine()
                    .host()
                    .run("test", "!", "-e", pooler.machine().host().directory() + "/pooler")
                    .orFail("a dry run has written files");

            TestNode standby = cluster.standbys().get(0);
            String rules = standby.data() + "/pg_hba.conf";
            standby.host()
                    .run("sed", "-i", "1i host all " + TestPooler.ROLE + " all reject", rules)
                    .orFail("sed");
            standby.reload();
            pooler.await(
                    "setup notices the standby",
                    () -> pooler.setUp().text().contains("The first matching access rule applies"));
            standby.host().run("sed", "-i", "1d", rules).orFail("sed");
            standby.reload();
        }
    }

    @Test
    void when_there_are_certificates_then_both_sides_use_tls(FailoverCluster cluster) throws Exception {
        try (TestPooler pooler = TestPooler.prepared(cluster)) {
            StringBuilder authorities = new StringBuilder();
            for (TestNode node : cluster.nodes()) {
                authorities.append(certify(node));
                node.set("ssl", "on");
                node.set("ssl_cert_file", node.host().directory() + "/tls.crt");
                node.set("ssl_key_file", node.host().directory() + "/tls.key");
                node.reload();
                pooler.await(
                        node + " uses the certificate",
                        () -> node.text("SHOW ssl_cert_file").endsWith("/tls.crt"));
            }
            String home = pooler.machine().host().directory();
            certify(pooler.machine());
            pooler.machine().write(home + "/servers.crt", authorities.toString());
            assertFails(1, "certificate verify failed", pooler.setUp("--server-ca", home + "/tls.crt"));

            pooler.start("--server-ca", home + "/servers.crt", "--cert", home + "/tls.crt", "--key", home + "/tls.key");
            try (Session session = pooler.connect()) {
                assertTrue(session.truth("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"));
            }
            assertThrows(SQLException.class, () -> pooler.connect("app", "secret", "postgres?sslmode=disable"));
        }
    }

    /** Creates a certificate that is its own authority, and returns it. */
    private static String certify(TestNode machine) {
        String file = machine.host().directory() + "/tls";
        String address = machine.host().address();
        machine.host()
                .run(
                        "openssl",
                        "req",
                        "-x509",
                        "-newkey",
                        "ec",
                        "-pkeyopt",
                        "ec_paramgen_curve:P-256",
                        "-nodes",
                        "-days",
                        "2",
                        "-subj",
                        "/O=" + machine.name() + "/CN=" + address,
                        "-addext",
                        "subjectAltName=IP:" + address,
                        "-keyout",
                        file + ".key",
                        "-out",
                        file + ".crt")
                .orFail("openssl");
        return machine.host().run("cat", file + ".crt").text();
    }

    private static void assertFails(int status, String message, Output output) {
        assertEquals(status, output.status(), output.text());
        assertTrue(output.text().contains(message), output.text());
    }
}
