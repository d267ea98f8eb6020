package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.scenarios.ClusterTest;

/** Clients that log in with LDAP or with certificates, in a cluster that {@code pgraft init} has created. */
final class LoginMethodsTest extends ClusterTest {
    private static final String SLAPD = "/usr/sbin/slapd";
    private static final String POOLER = "pgraft_pooler_other";
    private static final String ALICE = "user=alice password=wonder";

    private FailoverCluster cluster;
    private TestAuthority authority;

    /** The machine of the clients and of the LDAP server. */
    private TestNode office;

    private long ldapServer;

    @Test
    void when_clients_use_ldap_or_certificates_then_they_log_in_after_a_failover_but_never_as_roles_of_pgraft(
            @TempDir Path directory) throws Exception {
        assumeTrue(Files.exists(Path.of(SLAPD)), "slapd is not installed");
        assumeTrue(
                Command.run(List.of(System.getenv("PG_CONFIG"), "--configure"))
                        .orFail("pg_config")
                        .text()
                        .contains("--with-ldap"),
                "this PostgreSQL was built without LDAP");
        final Machines machines = new Machines();
        closeAfterTest(machines.cluster());
        final TestNode first = machines.add();
        // Paused standbys must still count.
        first.set("pgraft.standby_timeout", "1min");
        first.reload();
        final String token = Machines.token(pgraft(first, "init", "--no-share", "--yes"));
        cluster = machines.database();
        office = machines.cluster().addMachine("office");
        authority = new TestAuthority(directory.resolve("clients"));
        final String member = first.text("SELECT rolname FROM pg_roles WHERE rolname ~ '^pgraft_member_'");
        first.rows("CREATE ROLE staff; CREATE ROLE alice LOGIN IN ROLE staff;"
                + " CREATE ROLE services; CREATE ROLE billing LOGIN IN ROLE services;"
                + " CREATE ROLE " + POOLER + " LOGIN");
        final String ldap = startLdap("alice", member);
        trustClients(first);
        // The lines for template1 are careless, because they match all roles.
        pgraft(
                first,
                "config",
                "set",
                "--append",
                "pg_hba.conf="
                        + String.join(
                                "\n",
                                "hostssl all +staff all " + ldap,
                                "hostssl all +services all cert",
                                "hostssl template1 all all cert",
                                "host template1 all all " + ldap));
        final String billing = certificate("billing");

        for (int i = 0; i < 2; i++) {
            final TestNode joined = machines.add();
            pgraft(joined, Machines.join(joined, first, token));
            Await.until("doctor reports the missing authority", () -> lacksAuthority(joined));
            trustClients(joined);
            Await.until("the finding ends", () -> !lacksAuthority(joined));
        }
        cluster.awaitRecordedQuorum();
        assertLogins(first, billing);
        assertContains(login("user=alice password=wrong").text(), "LDAP authentication failed");
        assertContains(login("user=billing").text(), "requires a valid client certificate");
        assertPgraftIsClosed(member);

        final PausedReceivers receivers = PausedReceivers.of(cluster);
        first.rows("SELECT pg_create_restore_point('only here'), pg_switch_wal()");
        cluster.kill(first);
        receivers.end();
        assertLogins(cluster.successorOf(first), billing);

        // The others now ask for a certificate, and libpq would send this one.
        final String home = first.host().directory();
        first.host().run("mkdir", home + "/.postgresql").orFail("mkdir");
        install(first, authority.signExpired("postgres"), home + "/.postgresql/postgresql");
        first.setEnvironment(List.of("HOME=" + home));
        cluster.start(first);
        cluster.makePrimary(first);
        assertEquals(1, first.logged("servers diverged at WAL location"), "it was rewound");
        assertLogins(first, billing);

        cluster.awaitRecordedQuorum();
        assertPoolerNeedsPasswords(token);
    }

    /** Returns the method for {@code pg_hba.conf}. All users have the same password. */
    private String startLdap(String... users) {
        final String home = office.host().directory();
        office.write(home + "/slapd.conf", """
                include /etc/ldap/schema/core.schema
                include /etc/ldap/schema/cosine.schema
                pidfile %1$s/slapd.pid
                database ldif
                suffix dc=example
                directory %1$s
                """.formatted(home));
        final StringBuilder entries = new StringBuilder("dn: dc=example\nobjectClass: domain\n\n");
        for (String user : users) {
            entries.append(
                    "dn: cn=%1$s,dc=example\nobjectClass: person\nsn: %1$s\nuserPassword: wonder\n\n".formatted(user));
        }
        office.write(home + "/users", entries.toString());
        final String url = "ldap://" + office.host().clientAddress();
        final String script = "cd $1; $0 -T add -f slapd.conf -l users; $0 -f slapd.conf -h $2; cat slapd.pid";
        final Output started = office.host().run("sh", "-ec", script, SLAPD, home, url);
        ldapServer = Long.parseLong(started.orFail("slapd").text().strip().replaceFirst("(?s).*\\s", ""));
        return "ldap ldapurl=\"" + url + "/dc=example?cn?sub\"";
    }

    @AfterEach
    void stopLdap() {
        if (ldapServer != 0) {
            ProcessHandle.of(ldapServer).ifPresent(ProcessHandle::destroyForcibly);
        }
    }

    /** The file and the setting are in the data directory, where a rewind must not replace them. */
    private void trustClients(TestNode node) throws Exception {
        final String file = node.name() + "-clients.crt";
        node.write(node.data() + "/" + file, Files.readString(authority.certificate()));
        node.rows("ALTER SYSTEM SET ssl_ca_file = '" + file + "'");
        node.reload();
    }

    private static boolean lacksAuthority(TestNode node) throws SQLException {
        return node.truth("SELECT count(*) > 0 FROM pgraft_doctor() WHERE problem ~ 'ssl_ca_file is not set'");
    }

    /** Returns the parameters for a login. */
    private String certificate(String role) throws IOException {
        final String path = office.host().directory() + "/" + role;
        install(office, authority.sign(role, "DNS:office"), path);
        return "user=" + role + " sslcert=" + path + ".crt sslkey=" + path + ".key";
    }

    private static void install(TestNode machine, TestAuthority.Member signed, String path) throws IOException {
        machine.write(path + ".crt", Files.readString(signed.certificate()));
        machine.write(path + ".key", Files.readString(signed.key()));
        machine.host().run("chmod", "600", path + ".key").orFail("chmod");
    }

    /** Verifies the server, and prints the name of the primary. */
    private Output login(String parameters) {
        final String servers = cluster.nodes().stream()
                .map(node -> node.host().clientAddress())
                .collect(Collectors.joining(","));
        final String root = Machines.credentials(cluster.nodes().get(0)) + "/root.crt";
        return office.host()
                .run(
                        "env",
                        "--chdir=/",
                        office.host().binaries() + "/psql",
                        "-XwAtc",
                        "SHOW cluster_name",
                        ("postgresql://" + servers + "/postgres?target_session_attrs=primary sslmode=verify-full"
                                        + " sslrootcert=" + root + " " + parameters)
                                .replace(' ', '&'));
    }

    private void assertLogins(TestNode primary, String certificate) throws SQLException {
        for (String client : List.of(ALICE, certificate)) {
            assertEquals(primary.text("SHOW cluster_name"), login(client).text().strip());
        }
    }

    private void assertPgraftIsClosed(String member) throws Exception {
        final String careless = " dbname=template1";
        assertContains(login(certificate(member) + careless).text(), "no password supplied");
        assertContains(login(certificate(POOLER) + careless).text(), "only with its password");
        assertContains(
                login("user=" + member + " password=wonder sslmode=disable" + careless)
                        .text(),
                "only with its password");

        final TestNode primary = cluster.primary();
        final String own = primary.text("SHOW pgraft.tls_cert_file");
        final String forged = office.host().directory() + "/" + member;
        assertEquals(0, greet(primary, own, own).status());
        assertNotEquals(0, greet(primary, forged + ".crt", forged + ".key").status());
    }

    /** Connects to the peer port. With TLS 1.2, the handshake includes the check of the client. */
    private Output greet(TestNode node, String certificate, String key) {
        final String script =
                "openssl s_client -tls1_2 -alpn h2 -connect $0 -cert $1 -cert_chain $1 -key $2 </dev/null";
        return office.host()
                .run(
                        "sh",
                        "-c",
                        script,
                        node.host().address() + ":" + node.host().raftPort(),
                        certificate,
                        key);
    }

    private void assertPoolerNeedsPasswords(String token) throws Exception {
        try (TestPooler pooler = TestPooler.withoutAccess(cluster)) {
            final String file = pooler.machine().host().directory() + "/token";
            pooler.machine().write(file, token + "\n");
            pooler.start("--token-file", file);

            pooler.connect().close();
            for (String role : List.of("alice", "billing")) {
                final SQLException refused =
                        assertThrows(SQLException.class, () -> pooler.connect(role, "wonder", "postgres"));
                assertEquals("08P01", refused.getSQLState(), refused::getMessage);
            }
        }
    }
}
