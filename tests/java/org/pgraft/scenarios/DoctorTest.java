package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.ToolScripts.doctor;
import static org.pgraft.scenarios.ToolScripts.found;
import static org.pgraft.scenarios.ToolScripts.script;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;

/** The findings of {@code pgraft_cluster doctor}. Needs no server: each test supplies the answers of the servers. */
final class DoctorTest {
    @Test
    void when_two_servers_have_the_same_node_name_then_the_doctor_reports_it() {
        assertEquals(
                List.of(
                        "the server of --dsn number 2 and the server of --dsn number 1 are both node n1",
                        "  Give each server its own pgraft.name or pgraft.node_id, and its own pgraft directory.",
                        "n1 is asked by host=a",
                        "the server of --dsn number 2 is asked by host=b"),
                doctor("""
                    inspect() { printf '%s\\n' pgraft on off off n1; }
                    lines() {
                    	case ${DSN_OF[$1]} in
                    		host=b) echo 'started 2.5' ;;
                    		*) echo 1.5 ;;
                    	esac
                    }
                    DSNS=(host=a host=b host=other-address-of-a)
                    begin_jobs
                    identify_servers
                    for node in "${SERVERS[@]}"; do echo "$node is asked by ${DSN_OF[$node]}"; done
                    """));
    }

    @Test
    void when_a_server_is_a_witness_then_the_doctor_compares_only_what_counts_on_a_leader() {
        assertEquals(
                List.of(
                        "db1",
                        "pgraft.fence_wait is 5s on db1, but 3s on the witness n3",
                        "  Set it to the same value on all nodes."),
                doctor("""
                    inspect() {
                    	case ${DSN_OF[$1]} in
                    		host=witness) printf '%s\\n' pgraft on on on n3 ;;
                    		*) printf '%s\\n' pgraft on on off db1 ;;
                    	esac
                    }
                    lines() { echo 1.5; }
                    SAME_SETTINGS=(pgraft.failover pgraft.fence_wait)
                    DSNS=(host=a host=witness)
                    begin_jobs
                    identify_servers
                    echo "${SERVERS[@]}"
                    OUTPUT=(['the settings of db1']='pgraft.fence_wait|5s'
                            ['the settings of the witness n3']='pgraft.fence_wait|3s')
                    check_settings "${SERVERS[@]}"
                    """));
    }

    /** A change of postgresql.conf would have no effect. */
    @Test
    void when_alter_system_has_set_a_different_value_then_the_doctor_says_so() {
        assertEquals(
                List.of(
                        "archive_command is a on n1, but false on n3",
                        "  Set it to the same value on all nodes. On n3, use ALTER SYSTEM, which has set it there."),
                doctor("""
                    OUTPUT=(['the settings of n1']='archive_command|a'
                            ['the settings of n3']=$'archive_command|false\\nown archive_command|yes')
                    compare_settings archive_command n1 n3
                    """));
    }

    @Test
    void when_a_server_is_fenced_then_only_a_superuser_can_check_it() {
        assertEquals(List.of("n1: the catalog"), doctor("""
            sql() {
            	case $1:$2 in
            		n1:*is_superuser | *pgraft.failover) echo on ;;
            		n2:*is_superuser) echo off ;;
            		*'pgraft.fence_reads = off; '*) echo "$1: the catalog" ;;
            		*) return 1 ;;
            	esac
            }
            for node in n1 n2; do
            	read_fenced "$node"
            	quick "$node" 'SELECT FROM pg_extension' || true
            done
            """));
    }

    /** The others may differ: a state, a priority, the witness, and settings that can name files of one machine. */
    @Test
    void when_a_setting_must_be_the_same_on_all_members_then_the_doctor_compares_it() throws Exception {
        Set<String> documented = found(
                "(?m)^\\| `(pgraft\\.\\w+)`",
                Files.readString(Path.of("docs/reference/settings.md"))
                        .replaceFirst("(?s).*\n## Failover\n(.*?)\n## .*", "$1"));
        documented.removeAll(Set.of(
                "pgraft.problem",
                "pgraft.failover_priority",
                "pgraft.witness",
                "pgraft.replication_options",
                "pgraft.tablespace_mapping",
                "pgraft.role_command",
                "pgraft.role_command_timeout"));
        Set<String> compared =
                new TreeSet<>(doctor("printf '%s\\n' \"${SAME_SETTINGS[@]}\" \"${SERVER_SETTINGS[@]}\""));
        assertTrue(documented.size() > 5 && compared.containsAll(documented), () -> documented + " and " + compared);
    }

    @Test
    void when_a_server_stops_during_the_check_then_the_doctor_gets_the_members_from_another() {
        assertEquals(
                List.of(
                        "db1 does not respond at 127.0.0.1:1",
                        "  Check that its server is running, and that no firewall blocks the port."),
                doctor("""
                    quick() {
                    	[ "$1" != n1 ] || return 1
                    	case $1:$2 in
                    		*pgraft_node_status*) echo "${1#n}" ;;
                    		n2:*pgraft_members*) ;;
                    		n3:*pgraft_members*) printf '%s\\n' '1|127.0.0.1|1|db1' '2|127.0.0.1|1|' '3|127.0.0.1|1' ;;
                    	esac
                    }
                    check_peer_ports n1 n2 n3
                    """));
    }

    @Test
    void when_a_server_runs_without_pgraft_then_the_doctor_says_whether_a_restart_is_enough() {
        assertEquals(
                List.of(
                        "n1 was not restarted since pgraft was configured",
                        "  Run as root on its machine: systemctl restart postgresql@17-main",
                        "n2 was not restarted since pgraft was configured",
                        "  Restart PostgreSQL.",
                        "n3: pgraft is not in shared_preload_libraries",
                        "  Add it in /data/postgresql.auto.conf and restart n3.",
                        "n4: pgraft is not in shared_preload_libraries",
                        "  Add it in postgresql.conf and restart n4."),
                doctor("""
                    quick() {
                    	case $1 in
                    		n1) echo 'pg_stat_statements,pgraft|/etc/postgresql.conf|17-main' ;;
                    		n2) echo 'pgraft|/etc/postgresql.conf|-' ;;
                    		n3) echo '|/data/postgresql.auto.conf|-' ;;
                    	esac
                    }
                    DSN=host=a
                    for node in n1 n2 n3 n4; do check_server "$node" pg_stat_statements || true; done
                    """));
    }

    @Test
    void when_a_worker_reports_a_problem_then_the_doctor_shows_its_message() {
        assertEquals(
                List.of(
                        "n1: the worker is ERROR",
                        "  what it said",
                        "n2: the worker is UNKNOWN",
                        "  See the server log.",
                        "n3: what it said",
                        "  The old values stay in use. Correct the problem, and reload with SELECT pg_reload_conf()."),
                doctor("""
                    lines() {
                    	echo true1.1
                    	case $1 in
                    		n1) echo 'ERROR|off|what it said' ;;
                    		n2) echo 'UNKNOWN|off|what it said' ;;
                    		n3) echo 'RUNNING|off|what it said' ;;
                    	esac
                    }
                    DSN=host=a
                    for node in n1 n2 n3; do check_server "$node" pgraft || true; done
                    """));
    }

    @Test
    void when_archiving_can_stop_after_a_failover_then_the_doctor_reports_it() {
        assertEquals(
                List.of(
                        "n1: archive_command fails if the archive already has the file",
                        "  It must succeed if the content is the same. Otherwise, archiving can stop after a failover.",
                        "n2: archive_command can fail for ever on a timeline history file",
                        "  Two servers can create different ones. Let it replace files whose names end with .history.",
                        "n4: without restore_command, a new primary can use a timeline that the archive already has",
                        "  Set it to the command that copies a file from the archive. It is only used to look for"
                                + " timelines."),
                doctor("""
                    quick() {
                    	case $1:$2 in
                    		n1:*) echo 'test ! -f /archive/%f && cp %p /archive/%f' ;;
                    		n2:*) echo 'cmp -s %p /archive/%f || { test ! -f /archive/%f && cp %p /archive/%f; }' ;;
                    		n3:*) echo 'case %f in *.history) ;; *) test ! -f /archive/%f \
                    || exec cmp %p /archive/%f ;; esac; cp %p /archive/%f' ;;
                    		n4:*restore_command*) echo t ;;
                    	esac
                    }
                    for node in n1 n2 n3 n4; do check_archiving "$node"; done
                    """));
    }

    @Test
    void when_a_changed_setting_needs_a_restart_then_the_doctor_names_it() {
        assertEquals(
                List.of("n1: changed settings have no effect yet: max_connections", "  Restart PostgreSQL on n1."),
                doctor("""
                    lines() { [[ "$*" != *pending_restart* ]] || echo 'restart|max_connections'; }
                    check_catalog n1 "$RESTART_QUERY"
                    """));
    }

    @Test
    void when_slots_of_earlier_standbys_keep_wal_then_the_doctor_names_them() {
        assertEquals(
                List.of(
                        "n1: replication slots that nobody uses keep WAL: node2, node3",
                        "  If no other system needs them, drop them there: SELECT pg_drop_replication_slot('node2')"),
                doctor("""
                    lines() { [[ "$*" != *"'unused'"*"NOT active"* ]] || echo 'unused|node2, node3'; }
                    check_catalog n1 "${STANDBY_QUERIES[@]}"
                    """));
    }

    @Test
    void when_the_clock_of_a_standby_is_wrong_then_the_doctor_reports_it() {
        assertEquals(
                List.of(
                        "n2: the clock differs by 3600 seconds from that of the primary",
                        "  Correct the wrong one, and check the time synchronization of both machines. Otherwise,"
                                + " now() jumps at a failover."),
                doctor("""
                    lines() { [[ "$*" != *"'clock'"*pg_stat_wal_receiver* ]] || echo 'clock|3600'; }
                    check_catalog n2 "${STANDBY_QUERIES[@]}"
                    """));
    }

    @Test
    void when_a_worker_and_its_server_report_the_same_problem_then_the_doctor_shows_it_once() {
        assertEquals(List.of("n1: the pgraft worker has failed", "  The disk is full."), doctor("""
            lines() { printf '%s\\n' true1.1 'ERROR|off|The disk is full.'; }
            DSN=host=a
            facts=$(printf '%s\\n' pgraft on on off n1 'the pgraft worker has failed' 'The disk is full.')
            remember n1 "$facts"
            check_server n1 "$facts"
            report_own_problems n1
            """));
    }

    @Test
    void when_a_failover_is_not_possible_then_the_doctor_says_why() {
        assertEquals(
                List.of(
                        "n1 (running): failover is paused",
                        "  Resume it.",
                        "n3 (copying): copying the primary, 10 %",
                        "  Wait.",
                        "n4 (unreachable): does not respond",
                        "  Start it.",
                        "no primary: waiting for n1",
                        "  Start n1."),
                doctor("""
                    quick() { printf '%s\\n' "$1|running|t|failover is paused|Resume it." 'n2|streaming|t||' \\
                        '3|copying|t|copying the primary, 10 %|Wait.' \\
                        'n4|unreachable|t|does not respond|Start it.' 'n5|voting|t||'; }
                    check_servers n1
                    quick() { printf '%s\\n' "n"{2,3}'|waiting|f|no primary: waiting for n1|Start n1.'; }
                    check_servers n2
                    """));
    }

    @Test
    void when_a_server_is_fenced_or_has_no_extension_then_the_doctor_shows_what_the_server_itself_knows() {
        assertEquals(
                List.of(
                        "n1: no primary: waiting for n2",
                        "  Start n2.",
                        "n1: recovery has failed",
                        "  Free disk space."),
                doctor("""
                    lines() { :; }
                    DSN=host=a
                    facts=$(printf '%s\\n' pgraft on on off n1 'no primary: waiting for n2' 'Start n2.' \\
                        'recovery has failed' 'Free disk space.')
                    remember n1 "$facts"
                    ! check_server n1 "$facts"
                    """));
    }

    @Test
    void when_a_server_refuses_connections_then_the_doctor_shows_its_reason() {
        assertEquals(
                List.of(
                        "n1 does not respond: FATAL:  the database system is starting up (No space left.)",
                        "  Free disk space."),
                doctor("""
                    sql() {
                    	printf '%s\\n' 'psql: error: FATAL:  the database system is starting up' \\
                    		'DETAIL:  No space left.' 'HINT:  Free disk space.' >&2
                    	return 2
                    }
                    DSN=host=a
                    ! check_server n1 ''
                    """));
    }

    @Test
    void when_the_password_was_changed_then_the_doctor_says_where_it_is_stored() {
        assertEquals(
                List.of(
                        "n1 does not respond: FATAL:  password authentication failed for user \"postgres\"",
                        "  Correct the password in ~/.pgpass. If that of postgres was changed, do so on all machines,"
                                + " because the standbys use it."),
                doctor("""
                    sql() {
                    	echo 'psql: error: connection to server at "db1", port 5432 failed: \
                    FATAL:  password authentication failed for user "postgres"' >&2
                    	return 2
                    }
                    DSN=host=a
                    ! check_server n1 ''
                    """));
    }

    @Test
    void when_the_standbys_have_an_old_password_then_the_doctor_says_where_it_is_stored() {
        assertEquals(
                List.of(
                        "n3 does not accept replication connections from n2: FATAL: password authentication failed for"
                                + " user \"postgres\"",
                        "  If pg_hba.conf on n3 lacks a line, repeat pgraft_cluster setup there. For a wrong password,"
                                + " store the present one in ~/.pgpass on n2."),
                doctor("""
                    quick() { echo 'n3|FATAL: password authentication failed for user "postgres"'; }
                    check_replication n2
                    """));
    }

    /** The last job hangs. */
    @Test
    void when_checks_run_in_parallel_then_their_findings_are_in_order() {
        assertEquals(
                List.of(
                        "first",
                        "  hint 1",
                        "second",
                        "  hint 2",
                        "checking third took longer than 5 seconds",
                        "  The machine or the network may be overloaded.",
                        "yes printed - -"),
                doctor("""
                    exec 3>&1
                    slow() { sleep 0.5; add_problem first 'hint 1'; echo printed; }
                    quick_one() { add_problem second 'hint 2'; return 1; }
                    CHECK_SECONDS=5
                    begin_jobs
                    begin first slow
                    begin second quick_one
                    begin third sleep 60
                    finish_jobs
                    echo "${PASSED[first]:--} ${OUTPUT[first]:--} ${PASSED[second]:--} ${PASSED[third]:--}"
                    """));
    }

    @Test
    void when_systemd_does_not_restart_a_server_then_the_doctor_says_how_to_change_that() {
        String hint = "  On its machine, run systemctl edit postgresql@17-main, and add the lines [Service] and"
                + " Restart=on-failure.";
        assertEquals(
                List.of(
                        "n1: systemd does not start the server again after a crash",
                        hint,
                        "no: systemd does not start the server again after a crash",
                        hint),
                doctor("""
                    quick() {
                    	case $1:$2 in
                    		unknown:*) ;;
                    		*cgroup*) echo postgresql@17-main.service ;;
                    		other:*) printf '%s\\n' '[Service]' ExecStart=/usr/sbin/other ;;
                    		n1:*) printf '%s\\n' '[Unit]' '[Service]' PIDFile=/run/postgresql/%i.pid ;;
                    		*) printf '%s\\n' '[Service]' PIDFile=/run/postgresql/%i.pid Restart=always '' \\
                    			'[Service]' "Restart = $1" ;;
                    	esac
                    }
                    DSN=host=a
                    for node in unknown other n1 no on-failure; do check_restart "$node"; done
                    """));
    }

    @Test
    void when_the_election_timeout_is_long_then_the_doctor_waits_longer_but_can_report_in_time() {
        assertEquals(List.of("5", "8", "10"), doctor("""
            quick() { [ "$1" != n1 ] && echo "${1#n}"; }
            election_wait n1 n2
            election_wait n1 n2 n8 n4
            election_wait n1 n2 n30 n4
            """));
    }

    @Test
    void when_a_database_refuses_the_doctor_then_it_checks_the_libraries_of_the_others() {
        assertEquals(
                List.of(
                        "n1: the libraries of these databases were not checked: b",
                        "  Connect to one of them to see the error.",
                        "n2: the databases use the library $libdir/postgis-3, which cannot be loaded",
                        "  Install its package on n2. Otherwise, statements fail when it is the primary. The error is:"
                                + " no such file"),
                doctor("""
                    UNFENCE[n1]='SET pgraft.fence_reads = off; '
                    quick() {
                    	case $1:$2 in
                    		n0:*leader*) echo f ;;
                    		*leader*) echo t ;;
                    		*) printf '%s\\n' '1|%61|a' '2|%62|b' '3|%63|c' ;;
                    	esac
                    }
                    lines() {
                    	case ${!#} in
                    		*pg_proc*) printf '%s\\n' 'in 1' '$libdir/postgis-3' 'in 3' ;;
                    		*"E'\\$libdir/postgis-3'"*) echo 'n2|$libdir/postgis-3|no such file' ;;
                    	esac
                    }
                    check_libraries n1
                    UNFENCE[n0]=${UNFENCE[n1]}
                    lines() { return 1; }
                    check_libraries n0
                    """));
    }

    @Test
    void when_checks_take_long_then_the_terminal_shows_which_ones_still_run(@TempDir Path directory) {
        String terminal = directory.resolve("typescript").toString();
        String checks = "FORMAT=table; . " + script("cluster_jobs.sh")
                + "; until_shown() { until grep -qs \"checking $*\" " + terminal + "; do sleep 0.05; done; }"
                + "; begin_jobs; begin n1 until_shown n1 n2; begin n2 until_shown n2; finish_jobs";
        String shown = Command.run(List.of("script", "-qfec", "bash -euc '" + checks + "'", terminal))
                .orFail("script")
                .text();
        assertTrue(shown.contains("checking n1 n2") && shown.endsWith("checking n2\r\033[K"), shown);
    }
}
