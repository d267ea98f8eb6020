package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.ToolScripts.found;
import static org.pgraft.scenarios.ToolScripts.script;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.ClusterTool;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** Help, shell completion, manual page and installation of {@code pgraft_cluster}. Needs no server. */
final class ClusterToolCommandLineTest {
    private static final Path COMPLETION =
            Path.of("tools/completion/pgraft_cluster.bash").toAbsolutePath();

    @TempDir
    Path directory;

    @Test
    void when_help_lists_a_command_then_completion_and_manual_have_it() throws Exception {
        String help = new ClusterTool().text("help");
        Set<String> commands = found("(?m)^  ([a-z]+)(?= |$)", help);
        assertTrue(commands.containsAll(List.of("init", "list", "snapshot", "help")), commands::toString);

        String manual = Files.readString(Path.of("docs/man/pgraft_cluster.1"));
        assertEquals(
                commands,
                found("(?m)^(?:\\.It (?:Xo\n\\.)?Cm )([a-z]+)", manual),
                "the manual and help list the same commands");
        List<String> offered = new ArrayList<>(complete(""));
        offered.removeIf(word -> word.startsWith("-"));
        assertEquals(commands, new TreeSet<>(offered), "completion and help list the same commands");

        Set<String> parts = found("(?m)^  snapshot \\[?([a-z]+)", help);
        assertEquals(Set.of("take", "save", "verify", "restore"), parts);
        for (String part : parts) {
            assertTrue(complete("snapshot", "").contains(part), part);
            assertTrue(
                    manual.contains(".It Cm snapshot " + part) || manual.contains(".It Cm snapshot Op Cm " + part),
                    part);
        }

        Set<String> options = found("--([a-z-]+)", help);
        assertEquals(
                options,
                found("Fl -([a-z-]+)", manual.replace("Fl h , -help", "")),
                "the manual and help list the same options");
        Set<String> completed = new TreeSet<>();
        for (String command : commands) {
            completed.addAll(found("--([a-z-]+)", String.join(" ", complete(command, "-"))));
        }
        assertEquals(options, completed, "completion and help list the same options");
    }

    @Test
    void when_tab_is_pressed_then_valid_words_are_completed() throws Exception {
        Path cluster = Files.createDirectory(directory.resolve("cluster"));
        Files.writeString(cluster.resolve("cluster.conf"), "bindir=/nowhere\nnode=n1 5433 7001\nnode=n12 5434 7002\n");
        String dir = cluster.toString();

        assertEquals(List.of("start", "stop", "status"), complete("st"));
        assertEquals(List.of("--json"), complete("list", "--j"));
        assertEquals(List.of("fast", "immediate", "smart"), complete("stop", "--mode", ""));
        assertEquals(List.of("--secret-file"), complete("setup", "n1", "n1=10.0.0.1", "--se"));
        assertEquals(List.of("n1", "n12"), complete("--dir", dir, "stop", "n"));
        assertEquals(List.of("n12"), complete("--dir", dir, "replace", "n12"));
        assertEquals(List.of(), complete("--dir", dir, "replace", "n1", "n"), "replace takes one node");
        assertEquals(List.of("n1", "n12"), complete("--dir", dir, "failover", "--accept-data-loss", "n"));
        assertEquals(List.of("n1", "n12"), complete("--dir", dir, "snapshot", "take", "n"));
        assertEquals(List.of(), complete("--dir", dir + "/nowhere", "stop", "n"));
        assertEquals(List.of("--nodes"), complete("snapshot", "restore", "/a/file", "--no"));
        assertEquals(List.of("list"), complete("--dsn", "stop", "li"), "the value of an option is not a command");
        assertEquals(List.of(cluster.toString()), complete("--dir", directory + "/clus"));
        assertEquals(List.of(cluster + "/cluster.conf"), complete("snapshot", "save", dir + "/"));
    }

    @Test
    void when_a_script_has_invalid_arguments_then_it_prints_a_hint() {
        Output list = Command.run(List.of(script("pgraft_certificates"), "--dir", directory.toString(), "list"));
        assertNotEquals(0, list.status());
        assertTrue(list.text().contains("or specify its directory with --dir"), list.text());
        String packages = Path.of("scripts/packages").toAbsolutePath().toString();
        String help = Command.run(List.of(packages, "--help"))
                .orFail("packages --help")
                .text();
        assertTrue(help.contains("--tests") && help.contains("--dry-run"), help);
        assertTrue(Command.run(List.of(packages, "--nonsense")).text().contains("packages --help"));
    }

    @Test
    void when_the_tools_are_installed_then_they_run_and_can_be_uninstalled() throws Exception {
        make("install-tools");
        Path prefix = directory.resolve("usr");
        Output help = Command.run(List.of(prefix + "/bin/pgraft_cluster", "help"));
        assertEquals(new ClusterTool().text("help"), help.orFail("help").text().strip());
        assertEquals(
                0,
                Command.run(List.of(prefix + "/bin/pgraft_certificates", "--dir", directory + "/c", "authority"))
                        .status());
        assertTrue(Files.exists(prefix.resolve("share/man/man1/pgraft_cluster.1")));
        assertTrue(Files.exists(prefix.resolve("share/man/man1/pgraft_certificates.1")));
        assertEquals(
                Files.readString(COMPLETION),
                Files.readString(prefix.resolve("share/bash-completion/completions/pgraft_cluster")));

        make("uninstall-tools");
        try (var left = Files.walk(prefix)) {
            assertFalse(left.anyMatch(path -> !Files.isDirectory(path)), "files are left");
        }
        assertNotEquals(
                0, Command.run(List.of("test", "-e", prefix + "/share/pgraft")).status());
    }

    private void make(String target) {
        // Without the variables of the make that runs this test.
        Command.run(List.of(
                        "env",
                        "-u",
                        "MAKEFLAGS",
                        "-u",
                        "MAKELEVEL",
                        "make",
                        "-C",
                        Path.of("").toAbsolutePath().toString(),
                        target,
                        "DESTDIR=" + directory,
                        "prefix=/usr"))
                .orFail("make " + target);
    }

    /** Completions of the last word. */
    private static List<String> complete(String... words) {
        List<String> command = new ArrayList<>(List.of("bash", "-c", """
            . "$1" || exit
            shift
            [ "$(complete -p pgraft_cluster)" = 'complete -F _pgraft_cluster pgraft_cluster' ] || exit
            COMP_WORDS=(pgraft_cluster "$@")
            COMP_CWORD=$#
            _pgraft_cluster
            printf '%s\\n' "${COMPREPLY[@]}"
            """, "bash", COMPLETION.toString()));
        command.addAll(Arrays.asList(words));
        return Command.run(command)
                .orFail("completion")
                .text()
                .lines()
                .filter(line -> !line.isEmpty())
                .toList();
    }
}
