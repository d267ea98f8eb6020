package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/**
 * The changes that {@code pgraft_cluster setup} makes to the files of a server. Needs no server; {@link PackageTest}
 * uses the command on real ones.
 */
@Tag("slow")
final class ClusterSetupTest extends ClusterSetupFixture {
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
                for part in output nodes local servers machine credentials setup; do . "$1/cluster_$part.sh"; done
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
                Path.of("tools").toAbsolutePath().toString(),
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
                            for part in output nodes local servers machine credentials setup; do
                              . "$1/cluster_$part.sh"
                            done
                            begin_output
                            is_member() { false; }
                            running_primary() { :; }
                            SELF=n3 ORDER=(n1 n2 n3) MISSING=() REJOINS=no RESTART='systemctl restart orders'
                            HOST=([n3]=10.0.0.3) RAFT_PORT=([n3]=7001)
                            """ + situation + "\nrequest_restart",
                        "pgraft_cluster",
                        Path.of("tools").toAbsolutePath().toString()))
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
