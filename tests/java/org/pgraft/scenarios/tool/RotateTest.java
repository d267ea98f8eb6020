package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.pgraft.harness.Machines.assertRefused;
import static org.pgraft.harness.Machines.credentials;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.harness.Machines.token;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Ports;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;
import org.pgraft.shared.credentials.Certificates;
import org.pgraft.shared.credentials.CertifiedKey;
import org.pgraft.shared.credentials.SharedCredentials;

/** The credentials of a cluster that {@code pgraft init} has created. */
final class RotateTest extends MachinesFixture {
    @Test
    void when_the_credentials_are_rotated_then_clients_notice_nothing_and_old_ones_are_refused() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        TestNode witness = joined(token, "--witness");
        FailoverCluster database = machines.database();
        long epoch = database.epoch();
        String role = file(n1, "role");
        String certificate = file(witness, "member.pem");

        Connection stolen = DriverManager.getConnection(
                "jdbc:postgresql://" + n2.host().clientAddress() + "/postgres",
                role,
                file(n1, "pgpass").replaceFirst(".*:", ""));

        TableLoad clients = TableLoad.during(database, 2, 20, load -> {
            pgraft(n2, "rotate", "--yes");
            // Connections with old certificates are closed meanwhile.
            load.awaitMore(200);
        });
        assertEquals(List.of(), clients.errors());
        try (stolen) {
            assertFalse(stolen.isValid(30), "sessions of the old role end, also on a standby");
        }
        assertEquals(epoch, database.epoch());
        assertNotEquals(role, file(n1, "role"));
        assertNotEquals(certificate, file(witness, "member.pem"));
        assertEquals(
                List.of(List.of(file(n1, "role"))),
                n1.rows("SELECT rolname FROM pg_roles WHERE rolname ~ '^pgraft_(member|token)_'"));

        n2.kill();
        assertContains(pgraft(n1, "rotate", "--yes"), "n2 does not respond");
        n2.startServer();
        awaitRejection(n2);
        assertRefused("revoked", n2, join(n2, n1, token));
        assertContains(pgraft(n2, join(n2, n1, token(pgraft(n1, "token")))), "n2 streams");
        pgraft(n1, "switchover");
        awaitWrite(n2);
    }

    @Test
    void when_the_primary_fails_before_a_member_has_the_new_credentials_then_the_hint_helps() throws Exception {
        String token = init();
        TestNode n2 = joined(token);
        TestNode witness = joined(token, "--witness");
        witness.kill();
        pgraft(n1, "rotate", "--yes");
        machines.database().awaitQuorumOf(n1, n2);
        n1.kill();
        witness.startServer();

        Await.value("the hint", () -> n2.text("SHOW pgraft.problem"), shown -> shown.contains("the file \"shared\""));
        witness.write(credentials(witness) + "/shared", file(n2, "shared") + "\n");
        witness.reload();

        awaitWrite(n2);
    }

    @Test
    void when_a_certificate_expires_soon_or_has_expired_then_the_member_renews_it() throws Exception {
        int port = Ports.take();
        init();
        assertContains(
                pgraft(n1, "monitoring", "on", "--port=" + port),
                "https://" + n1.host().address() + ":" + port + "/status");

        installCertificate(Duration.ofDays(10));
        n1.reload();
        awaitRenewal();

        n1.stop("fast");
        installCertificate(Duration.ofHours(-1));
        n1.startServer();
        awaitRenewal();
        awaitWrite(n1);
        Await.value(
                "the metrics port uses it",
                () -> n1.text("SELECT metrics_state FROM pgraft_node_status()"),
                "serving"::equals);
    }

    private void installCertificate(Duration validity) throws IOException {
        CertifiedKey authority = SharedCredentials.decode(file(n1, "shared").getBytes(StandardCharsets.UTF_8))
                .used()
                .authority();
        CertifiedKey own =
                Certificates.member(authority, "n1", List.of(n1.host().address()), validity);
        n1.write(credentials(n1) + "/member.pem", own.certificate() + own.key());
    }

    private void awaitRenewal() throws InterruptedException {
        Await.until(
                "a new certificate",
                () -> CertifiedKey.parse(file(n1, "member.pem"))
                        .getNotAfter()
                        .toInstant()
                        .isAfter(Instant.now().plus(Duration.ofDays(300))));
        Await.value("no warning", () -> n1.text("SHOW pgraft.problem"), String::isEmpty);
    }

    private static String file(TestNode node, String name) {
        return node.host()
                .run("cat", credentials(node) + "/" + name)
                .orFail("cat")
                .text()
                .strip();
    }
}
