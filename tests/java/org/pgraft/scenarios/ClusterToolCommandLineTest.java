package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.ToolScripts.doctor;
import static org.pgraft.scenarios.ToolScripts.found;
import static org.pgraft.scenarios.ToolScripts.script;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
    void when_the_arguments_are_invalid_then_the_exit_status_is_2_with_a_hint() {
        for (List<String> call : List.of(
                List.of("nonsense"),
                List.of("--nonsense"),
                List.of("--dir"),
                List.of("--dir", "/a", "--dsn", "host=b", "list"),
                List.of("--dsn", "host=a", "--dsn", "host=b", "list"),
                List.of("--timeout", "0", "list"),
                List.of("--dsn", "host=b", "start"),
                List.of("--dir", directory + "/nowhere", "list"))) {
            Output output = new ClusterTool().run(call.toArray(String[]::new));
            assertEquals(2, output.status(), () -> call + ": " + output.text());
            assertTrue(output.text().contains("  HINT: "), output.text());
        }
        assertTrue(new ClusterTool()
                .error(2, ".hint", "--dir", directory + "/nowhere", "list")
                .contains("pgraft_cluster init"));
    }

    @Test
    void when_no_server_of_this_machine_has_pgraft_then_the_tool_names_the_command_that_configures_it() {
        Output output = Command.run(List.of("bash", "-euo", "pipefail", "-c", """
            for file in lib cluster_output cluster_nodes cluster_local; do . "$1/$file.sh"; done
            FORMAT=table USAGE_ERROR=2
            find_psql() { :; }
            sed() { :; }
            pg_lsclusters() { :; }
            use_local_server
            """, "pgraft_cluster", script("")));
        assertEquals(2, output.status(), output::text);
        assertTrue(output.text().contains("Configure it with pgraft_cluster setup"), output.text());
    }

    /** That user could replace the socket by its own, and ask for the password. */
    @Test
    void when_a_socket_is_below_a_directory_of_another_user_then_the_tool_ignores_it() {
        assertEquals(
                "/run/postgresql",
                Command.run(List.of("bash", "-euo", "pipefail", "-c", """
                    for file in lib cluster_nodes cluster_local; do . "$1/$file.sh"; done
                    find_psql() { :; }
                    sed() { printf '%s/.s.PGSQL.5432\\n' /tmp/other/link /run/postgresql; }
                    stat() { if [ "$3" = /tmp/other ]; then echo mallory; else echo postgres; fi; }
                    local_dsn() { DSN=$1; }
                    quick() { echo pgraft; }
                    use_local_server
                    echo "$DSN"
                    """, "pgraft_cluster", script("")))
                        .text()
                        .strip());
    }

    @Test
    void when_the_server_of_this_machine_does_not_run_then_the_tool_says_why() throws Exception {
        Path log = Files.writeString(directory.resolve("log"), """
            2026-01-01 00:00:00.000 UTC [7] FATAL:  an earlier error
            2026-01-01 00:00:01.000 UTC [8] LOG:  received fast shutdown request
            2026-01-01 00:00:01.000 UTC [9] FATAL:  terminating walreceiver process due to administrator command
            2026-01-01 00:00:01.000 UTC [8] LOG:  database system is shut down
            """);
        String start = "  HINT: Start it as root with start. If it does not start, see " + log + ".";
        assertEquals(
                List.of("  HINT: Mount its disk. If the data is lost, run " + directory + "/initdb --pgdata="
                        + directory + " as the user postgres. Then run start as root."),
                stopped(log, "").subList(2, 3));
        Files.writeString(directory.resolve("PG_VERSION"), "17");
        assertEquals(List.of(start), stopped(log, "").subList(1, 2));

        Files.writeString(log, """
            2026-01-01 00:00:02.000 UTC [8] LOG:  could not bind IPv4 address "0.0.0.0": Address already in use
            2026-01-01 00:00:02.000 UTC [8] FATAL:  could not create any TCP/IP sockets
            2026-01-01 00:00:02.000 UTC [8] LOG:  database system is shut down
            """, StandardOpenOption.APPEND);
        assertEquals(
                "  DETAIL: could not bind IPv4 address \"0.0.0.0\": Address already in use",
                stopped(log, "").get(1));
        assertEquals(
                "  DETAIL: unrecognized configuration parameter \"a\" in file \"b\" line 1",
                stopped(log, """
                    echo '2026-01-01 00:00:00 GMT [1] LOG:  unrecognized configuration parameter "a" \
                    in file "b" line 1' >&2
                    echo '2026-01-01 00:00:00 GMT [1] FATAL:  configuration file "b" contains errors' >&2
                    exit 1
                    """).get(1));
    }

    /** @param check a script that stands for PostgreSQL, which checks its configuration */
    private List<String> stopped(Path log, String check) throws Exception {
        Path postgres = Files.writeString(directory.resolve("postgres"), "#!/bin/sh\n" + check);
        assertTrue(postgres.toFile().setExecutable(true));
        Output output = Command.run(List.of(
                "bash",
                "-euo",
                "pipefail",
                "-c",
                """
                for file in lib cluster_output cluster_nodes cluster_local; do . "$1/$file.sh"; done
                FORMAT=table BINDIR=$2 CONFIG=$2 NOT_ACCEPTED=3
                report_stopped_server "$2" "$3" start
                """,
                "pgraft_cluster",
                script(""),
                directory.toString(),
                log.toString()));
        assertEquals(3, output.status(), output::text);
        return output.text().lines().toList();
    }

    @Test
    void when_the_state_of_a_server_is_unknown_then_the_progress_does_not_show_it() {
        assertEquals(List.of("n2: replaying its WAL"), doctor("""
            say() { echo "$1"; }
            SERVER_NAMES=(n1 n2 n3) STATE_OF=([n1]= [n2]=starting [n3]=streaming) DETAIL_OF=([n2]="replaying its WAL")
            show_progress
            """));
    }

    /** Before, {@code pgraft_failover()} would be refused. */
    @Test
    void when_there_is_no_primary_then_an_operator_waits_until_the_leader_says_so() {
        assertEquals(List.of("expired"), doctor("""
            PRIMARY=''
            STATE_OF=([n1]= [n2]=waiting [n3]=); ! has_no_lease || echo 'no leader'
            STATE_OF=([n1]=unreachable [n2]=connecting [n3]=connecting); ! has_no_lease || echo 'valid'
            STATE_OF=([n1]=unreachable [n2]=waiting [n3]=waiting); ! has_no_lease || echo 'expired'
            """));
    }

    /** The primary may have changed meanwhile. */
    @Test
    void when_no_server_reaches_the_leader_then_a_switchover_does_not_claim_a_result() {
        assertEquals(
                List.of(
                        "n2 takes over from n1",
                        "the result is unknown, because no server that responds reaches the leader",
                        "n2 takes over from n1",
                        "n2 has not become the primary yet"),
                doctor("""
                    say() { echo "$1"; }
                    fail() { echo "$2"; exit; }
                    query() { REPLY=n2; }
                    quick() {
                    	if [ -e "$lost" ]; then return 1; fi
                    	[ "$answers" = yes ] || touch "$lost"
                    	echo 'n1|primary|running'
                    }
                    DSN=host=a TIMEOUT=0 UNKNOWN=4 lost=$(mktemp -u)
                    for answers in no yes; do (command_switchover); rm -f "$lost"; done
                    """));
    }

    @Test
    void when_there_is_no_terminal_then_destroy_needs_yes() throws Exception {
        Path cluster = Files.createDirectory(directory.resolve("kept"));
        Files.writeString(
                cluster.resolve("cluster.conf"),
                "bindir=/nowhere\nuser=" + System.getProperty("user.name") + "\nsockets=" + cluster
                        + "/run\nnode=n1 5433 7001\n");
        ClusterTool tool = ClusterTool.in(cluster);
        assertTrue(tool.error(2, ".hint", "destroy").contains("--yes"));
        assertTrue(Files.exists(cluster.resolve("cluster.conf")));
        tool.text("destroy", "--yes");
        assertFalse(Files.exists(cluster));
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
