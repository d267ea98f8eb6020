package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** {@code tools/pgraft_certificates}, which creates a certificate authority and member certificates. */
final class CertificatesToolTest {
    @TempDir
    Path directory;

    private Output tool(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                Path.of("tools/pgraft_certificates").toAbsolutePath().toString(), "--dir", directory.toString()));
        command.addAll(List.of(arguments));
        return Command.run(command);
    }

    private void run(String... arguments) {
        tool(arguments).orFail(String.join(" ", arguments));
    }

    /** The certificate list without expiry dates. */
    private List<String> listed() {
        return tool("list")
                .orFail("list")
                .text()
                .lines()
                .skip(1)
                .map(line -> line.replaceFirst(" +\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d UTC", "")
                        .replaceAll(" {2,}", " | "))
                .toList();
    }

    @Test
    void when_certificates_exist_then_the_list_shows_their_issuers_and_addresses() {
        run("authority");
        run("member", "n1", "10.0.0.1");
        run("member", "n2", "10.0.0.2", "db2.example.com");

        assertEquals(
                List.of(
                        "authority | itself",
                        "n1 | authority | 10.0.0.1",
                        "n2 | authority | 10.0.0.2, db2.example.com"),
                listed());
    }

    /** Any line of Base64 can begin with "CN". */
    @Test
    void when_a_line_of_a_certificate_begins_like_a_name_then_the_renewal_takes_it_for_no_authority() {
        run("authority");
        run("member", "n1", "10.0.0.1");
        Command.run(List.of(
                        "bash",
                        "-euo",
                        "pipefail",
                        "-c",
                        """
            . "$2"
            CERTIFICATES=$1
            declare -A RAFT_PORT=([n1]=1)
            openssl() {
              [ "$1" = s_client ] || { command openssl "$@"; return; }
              # the last line of Base64 belongs to the signature
              sed "$(($(wc -l <"$CERTIFICATES/n1.crt") - 1))s/^../CN/" "$CERTIFICATES/n1.crt"
              echo 'Acceptable client certificate CA names'
              command openssl x509 -in "$CERTIFICATES/authority.crt" -noout -subject | sed 's/^subject=//'
            }
            accepts_only_new_authority n1
            """,
                        "bash",
                        directory.toString(),
                        ToolScripts.script("cluster_certificates.sh")))
                .orFail("the check of the authorities");
    }

    @Test
    void when_an_old_authority_has_signed_current_certificates_then_it_cannot_be_removed() throws Exception {
        run("authority");
        run("member", "n1", "10.0.0.1");
        run("member", "n2", "10.0.0.2");
        run("renew-authority");
        run("member", "n1", "10.0.0.1");
        assertEquals(
                List.of("authority | itself", "n1 | authority | 10.0.0.1", "n2 | an older authority | 10.0.0.2"),
                listed());

        Output refused = tool("forget-old-authority");
        assertNotEquals(0, refused.status());
        assertTrue(refused.text().contains("n2.crt is signed by an older authority"), refused.text());
        assertEquals(2, authorities());

        run("member", "n2", "10.0.0.2");
        run("forget-old-authority");
        assertEquals(1, authorities());
    }

    @Test
    void when_two_authorities_have_the_same_secret_then_they_are_the_same() throws Exception {
        Path secret = Files.writeString(directory.resolve("secret"), "00112233445566778899aabbccddeeff\n");
        run("authority", secret.toString());
        run("member", "n1", "10.0.0.1");
        String other = directory.resolve("other").toString();
        run("--dir", other, "authority", secret.toString());
        Command.run(List.of("openssl", "verify", "-CAfile", other + "/ca.crt", directory + "/n1.crt"))
                .orFail("openssl verify");

        Files.writeString(secret, "short");
        Output refused = tool("--dir", directory + "/third", "authority", secret.toString());
        assertNotEquals(0, refused.status());
        assertTrue(refused.text().contains("does not contain the secret"), refused.text());
    }

    @Test
    void when_the_clock_of_another_machine_is_hours_behind_then_it_accepts_the_certificates() {
        run("authority");
        run("member", "n1", "10.0.0.1");
        long there = Instant.now().minus(Duration.ofHours(12)).getEpochSecond();
        Command.run(List.of(
                        "openssl",
                        "verify",
                        "-attime",
                        Long.toString(there),
                        "-CAfile",
                        directory + "/ca.crt",
                        directory + "/n1.crt"))
                .orFail("openssl verify");
    }

    private int authorities() throws Exception {
        return Files.readString(directory.resolve("ca.crt")).split("BEGIN CERTIFICATE", -1).length - 1;
    }
}
