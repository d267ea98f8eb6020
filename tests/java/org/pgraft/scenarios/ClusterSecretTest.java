package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** The secret of {@code pgraft_cluster setup}, and the passwords and certificates that it derives from it. */
@Tag("slow")
final class ClusterSecretTest extends ClusterSetupFixture {
    @Test
    void when_machines_have_the_same_secret_then_they_trust_each_other() throws Exception {
        String secret = secret(setup("n1", "--yes").orFail("setup").text());
        Output without = setup("n2", "--yes");
        assertEquals(2, without.status());
        assertTrue(without.text().contains("--secret-file"), without.text());
        assertFalse(Files.exists(parent.resolve("n2/pgraft.conf")), "nothing was changed");

        Path file = Files.writeString(parent.resolve("secret"), secret + "\n");
        setup("n2", "--yes", "--secret-file", file.toString()).orFail("setup");
        assertEquals(read("n1/password"), read("n2/password"));
        assertEquals("*:*:*:postgres:" + read("n2/password"), read("n2/pgpass"));
        Command.run(List.of(
                        "openssl", "verify", "-CAfile", parent + "/n1/pgraft/ca.crt", parent + "/n2/pgraft/pgraft.crt"))
                .orFail("verify");
        String years = Integer.toString(9 * 365 * 24 * 3600);
        Command.run(List.of("openssl", "x509", "-in", parent + "/n2/pgraft/pgraft.crt", "-noout", "-checkend", years))
                .orFail("expiry");

        // the secret may be needed years later
        Path stored = parent.resolve("n2/pgraft/secret");
        assertEquals(secret + "\n", Files.readString(stored));
        assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(stored)));
        Files.delete(parent.resolve("n2/pgraft/pgraft.crt"));
        setup("n2", "--yes").orFail("setup without the secret");
        Command.run(List.of(
                        "openssl", "verify", "-CAfile", parent + "/n1/pgraft/ca.crt", parent + "/n2/pgraft/pgraft.crt"))
                .orFail("verify");

        // a certificate must be renewed with the same secret
        Files.delete(parent.resolve("n2/pgraft/pgraft.crt"));
        Files.writeString(file, "00112233445566778899aabbccddeeff");
        Output other = setup("n2", "--yes", "--secret-file", file.toString());
        assertEquals(1, other.status());
        assertTrue(other.text().contains("the secret does not belong to the authority"), other.text());
    }

    @Test
    void when_a_server_was_created_again_then_it_gets_its_old_password() throws Exception {
        setup("n1", "--yes").orFail("setup");
        String password = read("n1/password");
        Files.delete(parent.resolve("n1/password"));
        setup("n1", "--yes").orFail("setup");
        assertEquals(password, read("n1/password"));
    }

    @Test
    void when_a_machine_has_the_password_of_another_secret_then_it_is_replaced() throws Exception {
        setup("n1", "--yes").orFail("setup");
        String old = read("n1/password");
        for (String file : List.of("pgraft/ca.crt", "pgraft/pgraft.crt")) {
            Files.delete(parent.resolve("n1/" + file));
        }
        Path secret = Files.writeString(parent.resolve("secret"), "00112233445566778899aabbccddeeff\n");
        setup("n1", "--yes", "--secret-file", secret.toString()).orFail("setup");
        assertNotEquals(old, read("n1/password"), "the members need the same one");
        assertEquals("*:*:*:postgres:" + read("n1/password"), read("n1/pgpass"));
    }

    @Test
    void when_setup_needs_the_secret_then_it_asks_before_it_shows_the_changes() {
        String secret = secret(setup("n1", "--yes").orFail("setup").text());
        String shown = answer(secret + "\ny", "n2").orFail("setup").text();
        int question = shown.indexOf("Secret that setup showed on n1: ");
        assertTrue(question >= 0 && question < shown.indexOf("+listen_addresses = '*'"), shown);
        assertTrue(shown.indexOf("a certificate for n2") < shown.indexOf("Make these changes for n2?"), shown);
    }

    @Test
    void when_another_machine_has_another_secret_then_setup_names_it() {
        String script = """
            . "$1/lib.sh"
            for part in output nodes local servers machine credentials setup; do . "$1/cluster_$part.sh"; done
            begin_output
            timeout() { shift; "$@"; }
            openssl() { echo 'BEGIN CERTIFICATE'; [ "$3" != 10.0.0.2:7001 ] || echo 'Verify return code: 0 (ok)'; }
            SELF=n1 ORDER=(n1 n2 n3) MISSING=() CREATED_SECRET=no
            HOST=([n2]=10.0.0.2 [n3]=10.0.0.3) RAFT_PORT=([n2]=7001 [n3]=7001)
            check_secret authority certificate key
            """;
        assertEquals(
                "The secret is that of n2, but not that of n3. On the machine with the wrong secret, repeat setup with"
                        + " --new-secret.\n",
                Command.run(List.of(
                                "bash",
                                "-euo",
                                "pipefail",
                                "-c",
                                script,
                                "pgraft_cluster",
                                Path.of("tools").toAbsolutePath().toString()))
                        .orFail("check_secret")
                        .text());
    }

    @Test
    void when_a_certificate_is_not_valid_yet_then_setup_names_the_clocks_and_not_the_secret() {
        String script = """
            . "$1/lib.sh"
            for part in output nodes local servers machine credentials setup; do . "$1/cluster_$part.sh"; done
            begin_output
            timeout() { shift; "$@"; }
            openssl() { printf '%s\\n' 'BEGIN CERTIFICATE' 'Verify return code: 9 (certificate is not yet valid)'; }
            SELF=n1 ORDER=(n1 n2) MISSING=() CREATED_SECRET=no HOST=([n2]=10.0.0.2) RAFT_PORT=([n2]=7001)
            check_secret authority certificate key
            """;
        Output refused = Command.run(List.of(
                "bash",
                "-euo",
                "pipefail",
                "-c",
                script,
                "pgraft_cluster",
                Path.of("tools").toAbsolutePath().toString()));
        assertTrue(
                refused.text().contains("the certificate of n2 or of this machine is not valid at the present time"),
                refused.text());
        assertTrue(refused.text().contains("Correct the clocks."), refused.text());
    }

    @Test
    void when_the_status_page_is_requested_then_all_machines_have_the_same_password() throws Exception {
        String secret =
                secret(setup("n1", "--yes", "--status-page").orFail("setup").text());
        Path file = Files.writeString(parent.resolve("secret"), secret + "\n");
        String shown = setup("n2", "--yes", "--status-page", "--secret-file", file.toString())
                .orFail("setup")
                .text();
        assertTrue(shown.contains("\n  https://10.0.0.2:9100/status\n") && !shown.contains("Another program"), shown);
        assertEquals(read("n1/pgraft/token"), read("n2/pgraft/token"));
        assertTrue(read("n2/pgraft.conf").contains("\npgraft.metrics_enabled = 'on'\n"), read("n2/pgraft.conf"));
        assertEquals(
                "n2 is set up already; nothing was changed\n",
                setup("n2", "--yes").orFail("setup").text());
    }
}
