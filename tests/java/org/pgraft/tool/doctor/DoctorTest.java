package org.pgraft.tool.doctor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** What the tool adds to {@code pgraft_doctor()}, with simulated servers. 18_doctor.sql tests that function. */
final class DoctorTest {
    /** By host, or by host and database: a part of a query, and its result. Other queries return no rows. */
    private final Map<String, Map<String, Supplier<List<Row>>>> answers = new HashMap<>();

    private final Doctor doctor = new Doctor(this::rows, new Jobs(running -> {}));

    private List<Row> rows(Endpoint server, Duration unusedLimit, String query, Object... unusedValues) {
        return answers
                .get(server.parameters().get("host") + server.parameters().getOrDefault("dbname", ""))
                .entrySet()
                .stream()
                .filter(answer -> query.contains(answer.getKey()))
                .findFirst()
                .map(answer -> answer.getValue().get())
                .orElse(List.of());
    }

    private static Row row(String columns, Object... values) {
        Map<String, Object> row = new HashMap<>();
        for (String column : columns.split(" ", -1)) {
            row.put(column, values[row.size()]);
        }
        return new Row(row);
    }

    private void answer(String host, String part, Row... rows) {
        answers.computeIfAbsent(host, none -> new HashMap<>()).put(part, () -> List.of(rows));
    }

    private void fail(String host, String part, String message, String state) {
        answers.computeIfAbsent(host, none -> new HashMap<>()).put(part, () -> {
            throw new ToolException(ExitStatus.FAILED, message, null, null, state);
        });
    }

    /** ALTER SYSTEM has set the value "altered". */
    private void plain(String host, String settings) {
        Map<String, String> values = new HashMap<>(Map.of("is_superuser", "on", "port", "5432"));
        Stream.of(settings.split(";")).map(pair -> pair.split("=", 2)).forEach(pair -> values.put(pair[0], pair[1]));
        answer(
                host,
                "pg_postmaster_start_time",
                values.entrySet().stream()
                        .map(each -> row(
                                "name value altered started",
                                each.getKey(),
                                each.getValue(),
                                each.getValue().equals("altered"),
                                host))
                        .toArray(Row[]::new));
    }

    private void server(String name, String settings) {
        plain(name, "pgraft.name=" + name + ";pgraft.failover=on;" + settings);
        answer(name, "pgraft_get_leader", row("known", true));
    }

    private static Row member(long id, String host, String role) {
        return row("node_id name address peer_port host port role", id, "n" + id, "127.0.0.1", 1L, host, 5432L, role);
    }

    private static Endpoint at(String host) {
        return new Endpoint(Map.of("host", host));
    }

    private static String text(List<Finding> findings) {
        return findings.stream()
                .map(found -> found.problem() + (found.isNote() ? "" : "\n  " + found.hint()) + "\n")
                .collect(Collectors.joining());
    }

    private String examine(String... hosts) throws InterruptedException {
        doctor.connect(new TreeMap<>(Stream.of(hosts).collect(Collectors.toMap(host -> host, DoctorTest::at))));
        doctor.awaitLeader(Duration.ZERO);
        doctor.discover(login -> login, true);
        return text(doctor.check());
    }

    @Test
    void when_two_servers_have_the_same_node_name_then_the_doctor_reports_it() throws Exception {
        server("a", "pgraft.name=n1");
        server("b", "pgraft.name=n1");
        answers.put("other-address-of-a", answers.get("a"));
        assertEquals("""
    b and a are both node n1
      Give each server its own pgraft.name or pgraft.node_id, and its own pgraft directory.
    """, examine("a", "b", "other-address-of-a"));
        assertEquals(List.of("b", "n1"), doctor.checked());
    }

    @Test
    void when_a_server_is_a_witness_then_the_doctor_compares_only_what_counts_on_a_leader() throws Exception {
        server("db1", "pgraft.fence_wait=5s;archive_mode=on");
        server("n3", "pgraft.fence_wait=3s;archive_mode=off;pgraft.witness=on");
        answer("n3", "pending_restart", row("member problem hint code", "n3", "changed", "Restart.", "servers"));
        answer("n3", "cgroup", row("member problem hint code", "n3", "service", "Edit.", "servers"));
        assertEquals("""
    changed
      Restart.
    service
      Edit.
    pgraft.fence_wait is 5s on db1, but 3s on the witness n3
      Run pgraft config set pgraft.fence_wait=VALUE.
    """, examine("db1", "n3"));
    }

    @Test
    void when_alter_system_has_set_a_different_value_then_the_doctor_says_so() throws Exception {
        server("n1", "archive_command=a");
        server("n3", "archive_command=altered");
        assertEquals("""
    archive_command is a on n1, but altered on n3
      Run pgraft config set archive_command=VALUE. On n3, also run ALTER SYSTEM RESET, and reload.
    """, examine("n1", "n3"));
    }

    @Test
    void when_a_server_reports_a_different_setting_then_the_doctor_shows_it_once() throws Exception {
        server("n1", "archive_command=a;archive_mode=on");
        server("n3", "archive_command=b;archive_mode=off");
        answer(
                "n1",
                "pgraft_doctor",
                row(
                        "member problem hint code subjects",
                        "n3",
                        "n3 does not use the cluster's value of archive_command",
                        "Reset.",
                        "setting_overridden",
                        "archive_command"));
        answer(
                "n3",
                "pgraft_doctor",
                row("member problem hint code subjects", null, "any text", null, "settings_differ", "archive_mode"));
        assertEquals("""
    n3 does not use the cluster's value of archive_command
      Reset.
    archive_mode is on on n1, but off on n3
      Run pgraft config set archive_mode=VALUE.
    """, examine("n1", "n3"));
    }

    /**
     * The others may differ: a state, a priority, a rate, the witness, and settings that can name files of one machine.
     */
    @Test
    void when_a_setting_must_be_the_same_on_all_members_then_the_doctor_compares_it() throws Exception {
        String section = Files.readString(Path.of("docs/reference/settings.md"))
                .replaceFirst("(?s).*\n## Failover\n(.*?)\n## .*", "$1");
        assertEquals(
                Set.of(
                        "pgraft.config_version",
                        "pgraft.problem",
                        "pgraft.failover_priority",
                        "pgraft.prewarm_rate",
                        "pgraft.witness",
                        "pgraft.site",
                        "pgraft.site_read_only",
                        "pgraft.replication_options",
                        "pgraft.tablespace_mapping",
                        "pgraft.base_backup",
                        "pgraft.copy_rate",
                        "pgraft.role_command",
                        "pgraft.role_command_timeout"),
                Pattern.compile("(?m)^\\| `(pgraft\\.\\w+)`")
                        .matcher(section)
                        .results()
                        .map(found -> found.group(1))
                        .filter(name ->
                                !SameSettings.ON_ALL.contains(name) && !SameSettings.WITH_FAILOVER.contains(name))
                        .collect(Collectors.toSet()));
    }

    @Test
    void when_one_server_is_given_then_the_doctor_asks_all_that_accept_the_login() throws Exception {
        server("n1", "");
        server("n2", "");
        server("127.0.0.1", "pgraft.name=n5;pgraft.cluster_id=other");
        fail("closed", "", "no entry", null);
        answer(
                "n1",
                "pgraft_members",
                member(1, "n1", "primary"),
                member(2, "n2", "standby"),
                member(3, "closed", "standby"),
                member(4, "closed", "witness"),
                member(5, null, null));
        answer("n1", "pgraft_doctor", row("member problem hint code", "n3", "n3: copying, 10 %", "Wait.", "servers"));
        answer("n2", "pgraft_doctor", row("member problem hint code", "n3", "n3: copying, 11 %", "Wait.", "servers"));
        assertEquals(
                text(List.of(
                                Doctor.notChecked("n3", "no entry"),
                                Doctor.notChecked("n5", "the address of its PostgreSQL server is unknown")))
                        + "n3: copying, 10 %\n  Wait.\n",
                examine("n1"));
        assertEquals(List.of("n1", "n2"), doctor.checked());
    }

    @Test
    void when_a_member_refuses_the_login_of_the_members_then_that_is_a_problem() throws Exception {
        server("n1", "");
        fail("closed", "", "no entry", null);
        answer("n1", "pgraft_members", member(2, "closed", "standby"), member(3, "closed", "witness"));
        doctor.connect(Map.of("n1", at("n1")));
        doctor.awaitLeader(Duration.ZERO);
        doctor.discover(login -> login, false);
        assertEquals("n2 does not respond: no entry\n  See the server log.\n", text(doctor.check()));
    }

    @Test
    void when_a_server_stops_during_the_check_then_the_doctor_gets_the_members_from_another() throws Exception {
        for (String name : List.of("n1", "n2", "n3")) {
            server(name, "pgraft.failover=off");
            answer(name, "pgraft_get_leader", row("known", false));
        }
        fail("n1", "pgraft_members", "stopped", null);
        fail("127.0.0.1", "", "refused", null);
        answer("n3", "pgraft_members", member(3, null, null), member(4, null, null));
        assertEquals("""
    n1: could not find the other members: stopped
    n4 does not respond at 127.0.0.1:1
      Check that its server is running, and that no firewall blocks the port.
    """, examine("n1", "n2", "n3"));
    }

    @Test
    void when_a_server_runs_without_pgraft_then_the_doctor_says_whether_a_restart_is_enough() throws Exception {
        plain("n1", "cluster_name=17/main");
        List.of("n2", "n3", "n4").forEach(name -> plain(name, "cluster_name="));
        answer("n1", "pg_file_settings", row("setting", "pg_stat_statements, pgraft"));
        answer("n2", "pg_file_settings", row("setting", "pgraft"));
        answer("n3", "pg_file_settings", row("setting sourcefile", "", "/data/postgresql.auto.conf"));
        assertEquals("""
    n1 was not restarted since pgraft was configured
      Run as root on its machine: systemctl restart postgresql@17-main
    n2 was not restarted since pgraft was configured
      Restart PostgreSQL.
    n3: pgraft is not in shared_preload_libraries
      Add it in /data/postgresql.auto.conf and restart n3.
    n4: pgraft is not in shared_preload_libraries
      Add it in postgresql.conf and restart n4.
    """, examine("n1", "n2", "n3", "n4"));
    }

    @Test
    void when_a_server_has_no_extension_then_the_doctor_shows_what_the_server_itself_knows() throws Exception {
        server("n1", "pgraft.problem=no primary\nStart n2.\nrecovery has failed\nFree disk space.");
        server("n2", "");
        for (String function : List.of("pgraft_get_leader", "pgraft_doctor", "pgraft_poolers")) {
            List.of("n1", "n2").forEach(name -> fail(name, function, "no function", Session.UNDEFINED_FUNCTION));
        }
        assertEquals("""
    n1: no primary
      Start n2.
    n1: recovery has failed
      Free disk space.
    n2: the extension is not installed in the database of --dsn
      Run CREATE EXTENSION pgraft on the primary.
    """, examine("n1", "n2"));
    }

    @Test
    void when_servers_refuse_connections_then_the_doctor_shows_their_reasons() throws Exception {
        fail("n1", "", "FATAL:  starting up\nDETAIL:  No space left.\nHINT:  Free disk space.", null);
        fail(
                "n2",
                "",
                "connection to server at \"db1\", port 5432 failed: FATAL:  password authentication failed",
                null);
        assertEquals("""
    n1 does not respond: FATAL:  starting up (No space left.)
      Free disk space.
    n2 does not respond: FATAL:  password authentication failed
      Correct the password in ~/.pgpass. If the standbys use the same role, do so on all machines.
    """, examine("n1", "n2"));
    }

    @Test
    void when_the_election_timeout_is_long_then_the_doctor_waits_longer_but_not_for_ever() throws Exception {
        List<Long> seconds = new ArrayList<>();
        for (String timeout : List.of("900ms", "3s", "1min")) {
            server(timeout, "pgraft.election_timeout=" + timeout);
            doctor.connect(Map.of(timeout, at(timeout)));
            seconds.add(doctor.electionTime().toSeconds());
        }
        assertEquals(List.of(5L, 9L, 10L), seconds);
    }

    @Test
    void when_checks_run_in_parallel_then_the_progress_is_shown_and_the_findings_are_in_order() throws Exception {
        Semaphore reports = new Semaphore(0);
        List<List<String>> shown = new ArrayList<>();
        Jobs jobs = new Jobs(running -> {
            shown.add(running);
            reports.release();
        });
        jobs.start("a", () -> {
            reports.acquireUninterruptibly(2);
            return List.of(Finding.on("worker", "a", "slow", null));
        });
        jobs.start("b", () -> {
            throw ToolException.unknown("no response", "Repeat.");
        });
        assertEquals("a: slow\ncould not check b: no response\n  Repeat.\n", text(jobs.finish()));
        assertEquals(List.of(List.of("a", "b"), List.of("a"), List.of()), shown);
    }

    @Test
    void when_a_server_does_not_finish_the_check_of_its_databases_then_its_result_is_unknown() throws Exception {
        server("n1", "");
        server("n2", "");
        answer("n1", "pgraft_check_databases", row("done", false));
        answer("n2", "pgraft_check_databases", row("done", true));
        assertEquals(
                "n1: it is unknown whether it has all locales and libraries, because its check has not finished."
                        + " The check continues, and pgraft status shows what it finds.\n",
                examine("n1", "n2"));
    }

    @Test
    void when_a_check_runs_on_a_witness_then_it_calls_no_function_of_the_extension() throws IOException {
        String script = Files.readString(Path.of("sql/health.sql"));

        for (String quotes : List.of("$changed_settings$", "$service$")) {
            String query = script.substring(script.indexOf(quotes), script.lastIndexOf(quotes));

            assertFalse(Pattern.compile("pgraft_\\w+\\(").matcher(query).find(), query);
        }
    }

    @Test
    void when_a_finding_has_a_code_then_the_reference_lists_it() throws IOException {
        Set<String> codes = matches("(?m)^\\('(\\w+)',", Files.readString(Path.of("sql/health.sql")));
        try (Stream<Path> files = Files.list(Path.of("java/org/pgraft/tool/doctor"))) {
            for (Path file : files.toList()) {
                codes.addAll(matches("Finding(?:\\.on)?\\(\\s*\"(\\w+)\"", Files.readString(file)));
            }
        }
        // That check has its own codes.
        assertTrue(codes.remove("cluster_configuration"));
        codes.addAll(List.of("setting_overridden", "settings_differ", "login", Finding.CHECK_FAILED));

        String page = Files.readString(Path.of("docs/reference/metrics.md"));
        assertEquals(codes, matches("(?m)^\\| `(\\w+)` \\|", page.substring(page.indexOf("\n## Findings\n"))));
    }

    private static Set<String> matches(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(found -> found.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }
}
