package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/**
 * The changes that {@code pgraft_cluster setup} makes to the files of a server. Needs no server; {@link PackageTest}
 * uses the command on real ones.
 */
@Tag("slow")
final class ClusterSetupTest {
    private static final String MEMBERS = "n1=10.0.0.1 n2=10.0.0.2:7002 n3=[fd00::3]:7003";

    /** Replaces the functions that need a server, root or a network. The server stores its password in a file. */
    private static final String SERVER = """
        . "$1/lib.sh"
        for part in output nodes local servers certificates machine setup; do . "$1/cluster_$part.sh"; done
        directory=$2 MEMBER_FILES=$2/pgraft UNITS=$2/units
        shift 2
        begin_output
        check_addresses() { :; }
        check_port() { :; }
        find_missing_members() { :; }
        check_secret() { :; }
        running_primary() { :; }
        responds() { [ "$2" = "$(cat "$directory/used_port" 2>/dev/null)" ]; }
        find_local_server() {
        	DATA=$directory CONFIG=$directory BINDIR=/nowhere RUN_USER=$(id -un)
        	UNIT=orders.service RESTART='systemctl restart orders'
        }
        setting() {
        	{ sed -nE "s/^$1 = '(.*)'.*/\\1/p" \\
        		"$CONFIG"/{postgresql,pgraft,conf.d/*,postgresql.auto,later}.conf 2>/dev/null || true; } |
        		tail -n 1 | grep . || [[ $1 != pgraft.* ]]
        }
        quick() {
        	local name=${2#*name = ?}
        	if [[ $2 == *sourcefile* ]]; then
        		grep -ls "^${name%%[^a-z_]*} = " "$CONFIG"/{postgresql,pgraft,conf.d/*,later}.conf | tail -n 1
        	elif [[ $2 == *datallowconn* ]]; then
        		[ ! -e "$directory/unlogged" ] || echo '%61|a'
        	elif [[ $2 == *rolpassword* ]]; then
        		if [ -e "$directory/password" ]; then echo 'f|f'; else echo 'f|t'; fi
        	fi
        }
        sql() { cat "$directory/unlogged"; }
        run() { echo "$*" >>"$directory/commands"; }
        password_file() { echo "$directory/pgpass"; }
        set_password() { echo "$PASSWORD" >"$directory/password"; }
        systemctl() { :; }
        command_setup "$@"
        """;

    @TempDir
    Path parent;

    @BeforeEach
    void createServers() throws Exception {
        for (String name : List.of("n1", "n2")) {
            Path server = Files.createDirectory(parent.resolve(name));
            Files.writeString(server.resolve("postgresql.conf"), """
                port = '5432'
                unix_socket_directories = '/run/postgresql'
                hba_file = '%s/pg_hba.conf'
                listen_addresses = 'localhost'
                shared_preload_libraries = 'pg_stat_statements'\
                """.formatted(server));
            Files.writeString(server.resolve("pg_hba.conf"), "local all all peer\n");
            Files.writeString(
                    server.resolve("postgresql.auto.conf"),
                    "# Do not edit\nlisten_addresses = 'localhost'\nwork_mem = '8MB'\n");
        }
    }

    private List<String> command(String name, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-euo",
                "pipefail",
                "-c",
                SERVER,
                "pgraft_cluster",
                Path.of("scripts").toAbsolutePath().toString(),
                parent.resolve(name).toString(),
                name));
        command.addAll(List.of(MEMBERS.split(" ")));
        command.addAll(List.of(options));
        return command;
    }

    private Output setup(String name, String... options) {
        return Command.run(command(name, options));
    }

    /** The secret in the output of the first machine. */
    private static String secret(String shown) {
        return shown.lines()
                .filter(line -> line.matches("  [0-9a-f]{32}"))
                .findFirst()
                .orElseThrow()
                .strip();
    }

    /** Runs the command in a terminal, and answers its questions, one per line. */
    private Output answer(String answers, String name) {
        List<String> command = new ArrayList<>(List.of("bash", "-c", """
            printf '%s\n' "$1" | SHELL=$BASH script -qec "$(printf '%q ' "${@:2}")" /dev/null
            """, "bash", answers));
        command.addAll(command(name));
        return Command.run(command);
    }

    /** As {@link #answer}, but presses Ctrl+C at the last question. */
    private Output interrupt(String name) {
        List<String> command = new ArrayList<>(List.of(
                "timeout",
                "60",
                "bash",
                "-c",
                """
                { until grep -qs 'y/N' "$1"; do sleep 0.05; done; printf '\\003'; } |
                    SHELL=$BASH script -qfec "$(printf '%q ' "${@:2}")" "$1"
                """,
                "bash",
                parent.resolve("typescript").toString()));
        command.addAll(command(name));
        return Command.run(command);
    }

    private String read(String file) throws Exception {
        return Files.readString(parent.resolve(file));
    }

    /** The contents of all files of a server. */
    private Map<String, String> files(String name) throws Exception {
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(parent.resolve(name))) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.put(file.toString(), Files.readString(file));
            }
        }
        return files;
    }

    @Test
    void when_setup_is_repeated_then_it_changes_nothing() throws Exception {
        String shown = setup("n1", "--yes").orFail("setup").text();
        assertTrue(shown.endsWith("Restart the server:\n  systemctl restart orders\n"), shown);
        assertTrue(
                shown.contains("\n  +pgraft.name = 'n1'\n") && shown.contains("\n  -listen_addresses = 'localhost'\n"),
                shown);
        assertFalse(shown.contains(read("n1/password").strip()), "the password is not shown");

        Map<String, String> before = files("n1");
        assertEquals(
                "n1 is set up already; nothing was changed\n",
                setup("n1", "--yes").orFail("setup").text());
        assertEquals(before, files("n1"));
    }

    @Test
    void when_there_are_unlogged_tables_then_setup_warns_before_it_asks() throws Exception {
        Files.writeString(parent.resolve("n1/unlogged"), "public.cache");
        String shown = answer("n", "n1").text();
        assertTrue(shown.matches("(?s).*empties these unlogged tables.*database a: public.cache.*y/N.*"), shown);
    }

    @Test
    void when_a_server_has_settings_then_setup_keeps_them() throws Exception {
        setup("n1", "--yes").orFail("setup");
        List<String> settings = read("n1/pgraft.conf").lines().toList();
        for (String line : List.of(
                "pgraft.name = 'n1'",
                "pgraft.initial_cluster = 'n1=10.0.0.1:7001,n2=10.0.0.2:7002,n3=[fd00::3]:7003'",
                "pgraft.tls_enabled = 'on'")) {
            assertTrue(settings.contains(line), () -> line + " is missing in " + settings);
        }
        assertEquals(
                "# Do not edit\nwork_mem = '8MB'\n",
                read("n1/postgresql.auto.conf"),
                "a new data directory has its own file");
        assertTrue(read("n1/postgresql.conf").contains("\nlisten_addresses = '*'\n"));
        assertTrue(read("n1/postgresql.conf")
                .endsWith("\n"
                        + "shared_preload_libraries = 'pg_stat_statements, pgraft'\n"
                        + "include_if_exists = 'pgraft.conf'\n"));
        assertEquals("""
            host  replication,all  postgres  10.0.0.1/32  scram-sha-256  # pgraft
            host  replication,all  postgres  10.0.0.2/32  scram-sha-256  # pgraft
            host  replication,all  postgres  fd00::3/128  scram-sha-256  # pgraft
            local all all peer
            """, read("n1/pg_hba.conf"));

        Files.writeString(parent.resolve("n1/pgraft.conf"), String.join("\n", settings) + "\nwork_mem = '1GB'\n");
        setup("n1", "--yes", "--allow-insecure").orFail("setup");
        String changed = read("n1/pgraft.conf");
        assertTrue(changed.endsWith("\npgraft.allow_insecure = 'on'\nwork_mem = '1GB'\n"), changed);
        assertFalse(changed.contains("tls"), changed);
    }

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
    void when_a_server_is_added_later_then_the_members_admit_it_without_a_restart() throws Exception {
        setup("n1", "--yes").orFail("setup");
        assertFalse(Files.exists(parent.resolve("n1/commands")), "a reload before the restart logs errors");
        String settings = read("n1/pgraft.conf");
        Files.writeString(parent.resolve("n1/pgraft.identity"), "node_id=1\nmember=true\n");
        String shown = setup("n1", "--yes", "n4=10.0.0.4").orFail("setup").text();
        assertTrue(shown.endsWith("\nchanged the configuration of n1\n"), shown);
        assertEquals(settings, read("n1/pgraft.conf"));
        assertTrue(read("n1/pg_hba.conf").contains("  10.0.0.4/32  "), shown);
        assertTrue(read("n1/commands").endsWith(" reload\n"), read("n1/commands"));
    }

    @Test
    void when_a_machine_is_a_witness_then_it_remains_one() throws Exception {
        setup("n1", "--yes", "--witness").orFail("setup");
        assertTrue(read("n1/pgraft.conf").contains("\npgraft.witness = 'on'\n"), read("n1/pgraft.conf"));
        assertEquals(
                "n1 is set up already; nothing was changed\n",
                setup("n1", "--yes").orFail("setup").text());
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
    void when_the_question_is_not_confirmed_then_nothing_is_changed() throws Exception {
        Map<String, String> before = files("n1");
        Output canceled = answer("n", "n1");
        assertEquals(1, canceled.status(), canceled::text);
        assertTrue(canceled.text().contains("+pgraft.name = 'n1'"), canceled::text);
        assertTrue(canceled.text().contains("canceled; nothing was changed"), canceled::text);
        assertEquals(before, files("n1"));
        answer("y", "n1").orFail("setup");
        assertTrue(read("n1/pgraft.conf").contains("pgraft.name = 'n1'"));
    }

    @Test
    void when_a_question_is_interrupted_then_setup_says_that_nothing_was_changed() throws Exception {
        Map<String, String> before = files("n1");
        Output canceled = interrupt("n1");
        assertTrue(canceled.text().contains("canceled; nothing was changed"), canceled::text);
        assertEquals(before, files("n1"));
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
    void when_the_arguments_are_invalid_or_not_confirmed_then_nothing_is_changed() throws Exception {
        Map<String, String> before = files("n1");
        for (List<String> wrong : List.of(
                List.<String>of(),
                List.of("--yes", "n1=10.0.0.9"),
                List.of("--yes", "n4"),
                List.of("--yes", "n4=a b"),
                List.of("--yes", "n4=10.0.0.4:70000"),
                List.of("--yes", "--nonsense"))) {
            Output output = setup("n1", wrong.toArray(String[]::new));
            assertEquals(2, output.status(), () -> wrong + ": " + output.text());
            assertTrue(output.text().contains("  HINT: "), output.text());
        }
        assertEquals(before, files("n1"));
    }

    @Test
    void when_members_have_wrong_addresses_then_setup_refuses_them() {
        assertRefused(
                "localhost is 127.0.0.1 on this machine, to which the other members cannot connect", "n1=localhost");
        assertRefused("127.0.1.1 is 127.0.1.1 on this machine", "n1=127.0.1.1");
        assertRefused("n2 and n3 have the same address, 10.0.0.2", "n2=10.0.0.2 n3=10.0.0.2");
        assertRefused("there is no address 10.0.0.256", "n1=10.0.0.256");
        assertRefused("there is no address nowhere.invalid", "n1=nowhere.invalid");
        assertRefused("192.0.2.1 is not an address of this machine", "n1=192.0.2.1");
    }

    private static void assertRefused(String reason, String members) {
        Output output = Command.run(List.of(
                "bash",
                "-euo",
                "pipefail",
                "-c",
                """
                . "$1/lib.sh"
                for part in output nodes local servers machine setup; do . "$1/cluster_$part.sh"; done
                getent() {
                	case $2 in
                		localhost) echo 127.0.0.1 STREAM ;;
                		*.256 | *.invalid) return 2 ;;
                		*) echo "$2" STREAM ;;
                	esac
                }
                ip() { echo '192.0.2.1 via 10.0.0.1 dev eth0'; }
                SELF=n1
                for member in $2; do read_member "$member"; done
                check_addresses
                """,
                "pgraft_cluster",
                Path.of("scripts").toAbsolutePath().toString(),
                members));
        assertEquals(2, output.status(), output::text);
        assertTrue(output.text().contains(reason), output.text());
    }

    @Test
    void when_a_server_needs_a_restart_then_setup_names_the_next_step_for_its_data() {
        String last = nextStep("ROLE=primary MISSING=(n1 n2)");
        assertTrue(
                last.startsWith(
                        "This server has data, so restart it last. First run setup on n1, n2, and restart the servers"
                                + " there."),
                last);
        assertTrue(
                last.contains("If this server restarts earlier, it accepts no clients until pgraft runs there."), last);
        assertTrue(nextStep("ROLE=primary").startsWith("The other members wait for this server."), "they are ready");
        assertTrue(
                nextStep("ROLE=standby").startsWith("Restart the server, before you restart the primary:"),
                "the primary would wait");
        String first = nextStep("ROLE=empty MISSING=(n1)");
        assertTrue(
                first.startsWith("Restart the server. Before there is a primary, pgraft must also run on n1:"), first);
        String added = nextStep("ROLE=empty; running_primary() { echo n1; }");
        assertTrue(added.contains("SELECT pgraft_add_node(3, '10.0.0.3', 7001);"), added);
        assertTrue(added.contains("pgraft_replace_node(3, 3, …)"), added);
        assertTrue(
                nextStep("is_member() { :; }").startsWith("Restart the servers one after the other, this one with:"),
                "there is a cluster");
    }

    /** What setup says about the restart of n3. */
    private static String nextStep(String situation) {
        return Command.run(List.of(
                        "bash",
                        "-euo",
                        "pipefail",
                        "-c",
                        """
                            . "$1/lib.sh"
                            for part in output nodes local servers machine setup; do . "$1/cluster_$part.sh"; done
                            begin_output
                            is_member() { false; }
                            running_primary() { :; }
                            SELF=n3 ORDER=(n1 n2 n3) MISSING=() REJOINS=no RESTART='systemctl restart orders'
                            HOST=([n3]=10.0.0.3) RAFT_PORT=([n3]=7001)
                            """ + situation + "\nrequest_restart",
                        "pgraft_cluster",
                        Path.of("scripts").toAbsolutePath().toString()))
                .orFail("setup")
                .text();
    }

    @Test
    void when_the_libraries_are_not_set_then_they_are_below_the_commented_default() throws Exception {
        Path configuration = parent.resolve("n1/postgresql.conf");
        String before = Files.readString(configuration);
        Files.writeString(
                configuration,
                before.replace(
                        "shared_preload_libraries = 'pg_stat_statements'",
                        "#shared_preload_libraries = ''\t# (change requires restart)\nwork_mem = '4MB'"));
        setup("n1", "--yes", "--allow-insecure").orFail("setup");
        assertTrue(read("n1/postgresql.conf")
                .contains("\n"
                        + "#shared_preload_libraries = ''\t# (change requires restart)\n"
                        + "shared_preload_libraries = 'pgraft'\n"
                        + "work_mem = '4MB'\n"));

        Files.writeString(configuration, before + "\t# for statistics\n");
        setup("n1", "--yes", "--allow-insecure").orFail("setup");
        assertTrue(read("n1/postgresql.conf")
                .contains("\nshared_preload_libraries = 'pg_stat_statements, pgraft'\t# for statistics\n"));
    }

    @Test
    void when_a_new_server_finds_an_earlier_cluster_then_it_can_start_over() throws Exception {
        Path earlier = Files.createDirectory(parent.resolve("n1.pgraft"));
        Files.writeString(earlier.resolve("identity"), "node_id=1\nmember=true\n");
        String kept = setup("n1", "--yes", "--allow-insecure").orFail("setup").text();
        assertTrue(kept.startsWith("This server is new, but " + earlier + " belongs to an earlier one."), kept);
        assertTrue(kept.contains("repeat setup on all machines with --start-over"), kept);
        assertTrue(Files.exists(earlier.resolve("identity")), "another server may have the data");

        setup("n1", "--yes", "--allow-insecure", "--start-over").orFail("setup");
        assertFalse(Files.exists(earlier), "the new server would wait for the earlier cluster");
        try (Stream<Path> all = Files.list(parent)) {
            assertTrue(
                    all.anyMatch(path -> path.getFileName().toString().startsWith("n1.pgraft.old-")),
                    "its keys are not deleted");
        }
        assertEquals(
                "n1 is set up already; nothing was changed\n",
                setup("n1", "--yes", "--allow-insecure", "--start-over")
                        .orFail("setup")
                        .text());
    }

    @Test
    void when_a_new_server_finds_an_earlier_cluster_then_the_question_offers_to_start_over() throws Exception {
        Path earlier = Files.createDirectory(parent.resolve("n1.pgraft"));
        Files.writeString(earlier.resolve("identity"), "node_id=1\nmember=true\n");
        String kept = answer("n\ny", "n1").text();
        assertTrue(kept.contains("Are the servers on all machines new, and do you want to start over?"), kept);
        assertTrue(Files.exists(earlier), kept);
        String moved = answer("y\ny", "n1").text();
        assertFalse(Files.exists(earlier), moved);
    }

    @Test
    void when_another_machine_has_another_secret_then_setup_names_it() {
        String script = """
            . "$1/lib.sh"
            for part in output nodes local servers machine setup; do . "$1/cluster_$part.sh"; done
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
                                Path.of("scripts").toAbsolutePath().toString()))
                        .orFail("check_secret")
                        .text());
    }

    @Test
    void when_a_certificate_is_not_valid_yet_then_setup_names_the_clocks_and_not_the_secret() {
        String script = """
            . "$1/lib.sh"
            for part in output nodes local servers machine setup; do . "$1/cluster_$part.sh"; done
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
                Path.of("scripts").toAbsolutePath().toString()));
        assertTrue(
                refused.text().contains("the certificate of n2 or of this machine is not valid at the present time"),
                refused.text());
        assertTrue(refused.text().contains("Correct the clocks."), refused.text());
    }

    @Test
    void when_a_member_is_set_up_with_another_name_or_list_then_nothing_is_changed() throws Exception {
        setup("n1", "--yes").orFail("setup");
        Files.writeString(parent.resolve("n1/pgraft.identity"), "node_id=1\nmember=true\n");
        Map<String, String> before = files("n1");
        Output renamed = Command.run(command("n1", "--yes").stream()
                .map(word -> word.replaceFirst("^n1(=|$)", "db1$1"))
                .toList());
        assertTrue(renamed.text().contains("this machine is the member n1, not db1"), renamed.text());
        Output shorter = Command.run(command("n1", "--yes").stream()
                .filter(word -> !word.startsWith("n2="))
                .toList());
        assertTrue(
                shorter.text().contains("the cluster has other members: n1=10.0.0.1:7001 n2=10.0.0.2:7002 "),
                shorter.text());
        assertEquals(before, files("n1"));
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

    @Test
    void when_another_program_uses_the_port_of_the_status_page_then_setup_names_the_setting() throws Exception {
        Files.writeString(parent.resolve("n1/used_port"), "9100");
        String warning =
                "Another program uses port 9100. Before the restart, set pgraft.metrics_port to another port in"
                        + " pgraft.conf.\n";
        String shown = setup("n1", "--yes", "--status-page").orFail("setup").text();
        assertTrue(shown.startsWith(warning), shown);
        Files.writeString(parent.resolve("n1/pgraft.conf"), "pgraft.metrics_port = '9101'\n");
        String changed = setup("n1", "--yes", "--status-page").orFail("setup").text();
        assertTrue(
                !changed.contains("Another program") && changed.contains("\n  https://10.0.0.1:9101/status\n"),
                changed);
    }

    @Test
    void when_a_server_cannot_start_then_systemd_tries_again_without_a_limit() throws Exception {
        setup("n1", "--yes").orFail("setup");
        Path units = parent.resolve("n1/units");
        Files.writeString(units.resolve("orders.service"), "[Service]\nExecStart=/bin/true\n");
        String service = read("n1/units/orders.service.d/pgraft.conf");
        assertTrue(
                service.contains("\nStartLimitIntervalSec=0\n\n[Service]\nRestart=on-failure\nRestartSec="), service);
        Assumptions.assumeTrue(Files.isExecutable(Path.of("/usr/bin/systemd-analyze")), "systemd is not installed");
        assertEquals(
                "",
                Command.run(List.of(
                                "env",
                                "SYSTEMD_UNIT_PATH=" + units + ":",
                                "systemd-analyze",
                                "verify",
                                "--man=no",
                                "orders.service"))
                        .orFail("verify")
                        .text());
    }

    @Test
    void when_another_file_sets_a_value_again_then_setup_reports_it() throws Exception {
        Files.writeString(parent.resolve("n1/later.conf"), "pgraft.listen_address = 'localhost'\n");
        Output output = setup("n1", "--yes");
        assertEquals(1, output.status());
        assertTrue(output.text().contains("pgraft.listen_address is set again in another file"), output.text());
        assertTrue(
                output.text().contains("It asks for this secret"), "the secret is shown although a later step fails");
    }

    @Test
    void when_a_later_file_of_the_same_directory_sets_a_value_then_nothing_is_changed() throws Exception {
        Path directory = Files.createDirectory(parent.resolve("n1/conf.d"));
        Files.writeString(
                parent.resolve("n1/postgresql.conf"), "\ninclude_dir = 'conf.d'\n", StandardOpenOption.APPEND);
        Path site = Files.writeString(directory.resolve("site.conf"), "pgraft.listen_address = 'localhost'");
        Map<String, String> before = files("n1");
        Output output = setup("n1", "--yes");
        assertEquals(1, output.status(), output::text);
        assertTrue(output.text().contains("pgraft.listen_address is set again in another file"), output.text());
        assertEquals(before, files("n1"));

        Files.move(site, directory.resolve("earlier.conf"));
        setup("n1", "--yes").orFail("setup");
        assertTrue(read("n1/conf.d/pgraft.conf").contains("pgraft.listen_address = '10.0.0.1'"));
    }
}
