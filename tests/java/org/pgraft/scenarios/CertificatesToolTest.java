package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.tool.Pgraft;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;

/** {@code pgraft certificates}, which creates a certificate authority and member certificates. */
final class CertificatesToolTest {
    @TempDir
    Path directory;

    /** Runs the command in this JVM, which is much faster, and returns its output. */
    private String run(String... arguments) throws Exception {
        List<String> words = new ArrayList<>(List.of("certificates"));
        words.addAll(List.of(arguments));
        words.addAll(List.of("--dir", directory.toString()));
        Action action = Pgraft.definition("certificates")
                .parseArgs(words.toArray(String[]::new))
                .asCommandLineList()
                .get(2)
                .getCommand();
        PrintStream original = System.out;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
        try {
            action.run(new Output(false));
        } finally {
            System.setOut(original);
        }
        return printed.toString(StandardCharsets.UTF_8);
    }

    private void assertRefused(String expected, String... arguments) {
        ToolException error = assertThrows(ToolException.class, () -> run(arguments));
        String text = error.getMessage() + " " + error.hint();
        assertTrue(text.contains(expected), text);
    }

    /** The certificate list without expiry dates. */
    private List<String> listed() throws Exception {
        return run("list")
                .lines()
                .skip(1)
                .map(line ->
                        line.replaceFirst(" +\\d{4}-\\d\\d-\\d\\dT[\\d:]+Z", "").replaceAll(" {2,}", " | "))
                .toList();
    }

    @Test
    void when_a_command_would_harm_the_authority_or_is_invalid_then_it_is_refused() throws Exception {
        assertRefused("or specify its directory with --dir", "list");
        run("authority");
        assertRefused("there is already an authority", "authority");
        assertRefused("reserved for the authority", "member", "ca", "10.0.0.1");
        assertRefused("invalid name", "member", "../n1", "10.0.0.1");
        assertRefused("invalid address", "member", "n1", "10.0.0.1:7001");
        assertEquals(
                "rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve("ca.key"))));
    }

    @Test
    void when_the_renewal_of_the_authority_was_interrupted_then_a_repetition_completes_it() throws Exception {
        run("authority");
        String key = Files.readString(directory.resolve("ca.key"));
        run("renew-authority");
        Files.writeString(directory.resolve("ca.key"), key);
        assertRefused("Repeat pgraft certificates renew-authority", "member", "n1", "10.0.0.1");
        run("renew-authority");
        run("member", "n1", "10.0.0.1");
    }

    @Test
    void when_certificates_exist_then_the_list_shows_their_issuers_and_addresses() throws Exception {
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

        assertRefused("n2.crt is signed by an older authority", "forget-old-authority");
        assertEquals(2, authorities());

        run("member", "n2", "10.0.0.2");
        run("forget-old-authority");
        assertEquals(1, authorities());
    }

    @Test
    void when_the_clock_of_another_machine_is_hours_behind_then_it_accepts_the_certificates() throws Exception {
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
