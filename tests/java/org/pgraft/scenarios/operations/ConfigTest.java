package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Prometheus;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Operators change settings and access rules once for all members. */
@SetUpBySettings // such members depend on ordinary lines in pg_hba.conf; ConfigToolTest has the other kind
final class ConfigTest extends ConfigFixture {
    private static final String VERSION = "SELECT coalesce(max(version), 0) FROM pgraft.config_history";

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    private TestNode primary;
    private TestNode standby;

    @BeforeEach
    void beginWithoutSettings(FailoverCluster shared) throws Exception {
        cluster = shared;
        primary = cluster.primary();
        standby = cluster.standbys().get(0);
        primary.rows("SELECT pgraft_config_revert(0)");
    }

    @Test
    void when_settings_change_on_a_standby_then_all_use_them_and_the_history_leads_back() throws Exception {
        long first = standby.number(SET, "Work_Mem", "64MB");
        assertAllUse("work_mem", "64MB");
        assertEquals(first, primary.number(SET, "work_mem", "64MB"), "a repetition changes nothing");

        primary.rows(SET_MANY, "{\"work_mem\": null, \"random_page_cost\": 1.5, \"log_disconnections\": true}");
        assertAllUse("work_mem", "4MB");
        assertAllUse("random_page_cost", "1.5");
        assertEquals(
                List.of(List.of("on", "on", "cluster")),
                standby.rows("SELECT DISTINCT cluster_value, value, source FROM pgraft.config WHERE name ="
                        + " 'log_disconnections'"));
        assertEquals(
                List.of("postgres log_disconnections >on", "postgres random_page_cost >1.5", "postgres work_mem 64MB>"),
                ask("SELECT format('%s %s %s>%s', role, name, old_value, new_value) FROM"
                        + " pgraft.config_history WHERE changed_at > now() - interval '1 hour' AND version = "
                        + (first + 1)));
        assertFails(primary, "55000", "has version", "SELECT pgraft_config_set('{\"jit\": false}', ?::bigint)", first);

        assertEquals(first + 2, standby.number("SELECT pgraft_config_revert(?)", first));
        assertAllUse("work_mem", "64MB");
        assertAllUse("random_page_cost", "4");
        standby.rows("SELECT pgraft_config_reset('work_mem')");
        assertAllUse("work_mem", "4MB");

        primary.rows(SET, "default_transaction_read_only", "on");
        primary.rows("SELECT pgraft_config_reset('default_transaction_read_only')");

        String odd = "it's ä \\n\nport = 1 # x";
        primary.rows(SET, "app.text", odd);
        assertAllUse("app.text", odd);
        assertContains(messages(primary, "SELECT pgraft_config_set('app.text', '')"), "no preloaded library defines");
    }

    @Test
    void when_a_setting_needs_a_restart_then_the_call_and_the_views_say_so_until_it_is_reset() throws Exception {
        String said = messages(standby, "SELECT pgraft_config_set('max_files_per_process', '900')");

        assertContains(said, "\"max_files_per_process\" needs a restart on n1, n2, n3");
        assertContains(said, "pgraft_restart()");
        assertEquals(3, primary.number("SELECT count(*) FROM pgraft.config WHERE pending_restart AND NOT differs"));
        Await.value("the status shows it", this::restarts, List.of("n1 pending", "n2 pending", "n3 pending")::equals);

        assertEquals("", messages(standby, "SELECT pgraft_config_reset('max_files_per_process')"));
        Await.value("nothing is pending", this::restarts, List::isEmpty);
    }

    @Test
    void when_a_change_is_wrong_then_the_error_has_the_reason_and_nothing_changes() throws Exception {
        long version = primary.number(VERSION);
        for (String line : """
    wrk_mem | 1 | cannot use this configuration: unrecognized configuration parameter "wrk_mem"
    work_mem | much | invalid value for parameter "work_mem"
    pgraft.durability | some | invalid value for parameter "pgraft.durability"
    pgraft.unknown | 1 | pgraft.unknown
    sort_mem | 1MB | old name
    archive_library | plpgsql | _PG_archive_module_init
    client_encoding | SJIS | would lock out
    block_size | 1 | cannot be changed
    transaction_read_only | on | cannot be changed
    default_table_access_method | none | does not exist
    shared_buffers | 7TB | more than the memory of this machine
    session_preload_libraries | absent | could not access file "absent"
    shared_preload_libraries | auto_explain | cannot remove pgraft
    listen_addresses | * | Set it on each server
    pgraft.data_dir | /x | belongs to one machine
    pgraft.failover | off | cannot be set for the whole cluster
    pgraft.cluster_id | other | cannot be set for the whole cluster
    pgraft.tls_enabled | accept | pgraft.tls_
    synchronous_standby_names | x | pgraft chooses its value
    include | /etc/passwd | invalid configuration parameter name
    pg_hba.conf | host all ann 10.0.0.0/99 md5 | invalid CIDR mask
    pg_hba.conf | host replication all all trust | could admit the members
    pg_ident.conf | incomplete | missing entry
    """.lines().toList()) {
            String[] parts = line.split(" \\| ", -1);
            assertFails(
                    standby,
                    "22023",
                    parts[2],
                    SET_MANY,
                    "{\"enable_sort\": false, \"%s\": \"%s\"}".formatted(parts[0], parts[1]));
        }
        assertFails(standby, "22023", "JSON object", SET_MANY, "{\"jit\": []}");
        assertFails(standby, "54000", "too large", SET, "app.text", "x".repeat(70_000));
        assertFails(standby, "42704", "does not exist", "SELECT pgraft_config_revert(999)");

        assertEquals(version, primary.number(VERSION));
        assertAllUse("enable_sort", "on");
    }

    @Test
    @Tag("ci")
    void when_one_member_lacks_a_library_or_hangs_then_the_error_names_it() throws Exception {
        long version = primary.number(VERSION);
        for (TestNode node : cluster.cluster().others(standby)) {
            installLibrary(node);
        }
        String change = "SELECT pgraft_config_set('shared_preload_libraries', 'pgraft, start_fault')";
        assertFails(
                primary,
                "22023",
                "server \"" + standby + "\" cannot use this configuration: could not access file \"start_fault\"",
                change);

        installLibrary(standby);
        shell(standby, "touch trial_hangs");
        assertFails(
                primary,
                "PGR01",
                "server \"" + standby + "\" has not checked the change",
                "SET pgraft.command_timeout = '8s'; " + change);
        shell(standby, "rm trial_hangs");
        assertEquals(version, primary.number(VERSION));
    }

    @Test
    void when_all_members_change_settings_at_once_then_no_change_is_lost() throws Exception {
        List<Long> versions = TestCluster.inParallel(cluster.nodes(), node -> node.number(SET, "app." + node, "set"));

        assertEquals(3, Set.copyOf(versions).size());
        for (TestNode node : cluster.nodes()) {
            assertAllUse("app." + node, "set");
        }
    }

    @Test
    void when_the_access_rules_reject_everybody_else_then_members_and_superusers_still_connect() throws Exception {
        primary.rows("CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN");
        cluster.awaitReplay();
        for (TestNode node : cluster.nodes()) {
            node.write(
                    node.data() + "/pg_hba.conf",
                    "local all postgres trust\nhost all,replication postgres all trust\nhost all bob all trust\n");
        }

        primary.rows(
                SET,
                "pg_hba.conf",
                "host all ann all trust\nlocal all all reject\nhost all,replication all all reject");
        primary.rows(SET, "pg_ident.conf", "people anna ann");

        for (TestNode node : cluster.nodes()) {
            node.connect("ann").close();
            assertEquals(
                    "28000",
                    assertThrows(SQLException.class, () -> node.connect("bob")).getSQLState());
            assertEquals(0, node.number("SELECT count(error) FROM pgraft_check_replication()"));
            assertEquals("trust", node.text("SELECT auth_method FROM pg_hba_file_rules WHERE type = 'local' LIMIT 1"));
            assertEquals("anna", node.text("SELECT sys_name FROM pg_ident_file_mappings"));
        }
        primary.rows("SELECT pgraft_config_reset('pg_hba.conf')");
        standby.connect("bob").close();
        assertThrows(SQLException.class, () -> standby.connect("ann"));
    }

    @Test
    void when_another_program_overwrites_the_files_then_the_configuration_returns() throws Exception {
        primary.rows(SET_MANY, "{\"work_mem\": \"9MB\", \"pg_hba.conf\": \"host all eve all reject\"}");

        shell(standby, "sed -i /pgraft/d postgresql.conf pg_hba.conf; rm pgraft.cluster.conf");
        standby.reload();

        Await.until(
                "it has returned",
                () -> standby.truth("SELECT count(*) = 1 AND current_setting('work_mem') = '9MB' FROM pg_hba_file_rules"
                        + " WHERE user_name = '{eve}'"));
    }

    @Test
    void when_a_member_was_down_then_its_first_client_sees_the_new_settings() throws Exception {
        primary.rows("CREATE ROLE early LOGIN");
        primary.rows(SET, "pg_hba.conf", "host all early all trust");
        cluster.awaitReplay();
        cluster.stop(standby, "fast");
        assertContains(
                messages(primary, "SELECT pgraft_config_set('{\"work_mem\": \"7MB\", \"shared_buffers\": \"20MB\"}')"),
                "not in use yet on " + standby);
        assertEquals("does not respond", primary.text("SELECT DISTINCT error FROM pgraft.config WHERE value IS NULL"));
        assertFails(primary, "55000", "would cost the cluster its majority", "SELECT pgraft_restart()");

        cluster.start(standby);

        assertEquals(
                "7MB 20MB",
                Await.value(
                        "it admits a client",
                        () -> {
                            try (Session session = standby.connect("early")) {
                                return session.text("SELECT current_setting('work_mem') || ' ' ||"
                                        + " current_setting('shared_buffers')");
                            }
                        },
                        first -> true));

        long others = started(primary);
        primary.rows("SELECT pgraft_config_revert(0)");
        restartPending();
        assertAllUse("shared_buffers", "16MB");
        assertEquals(others, started(primary), "only the server that needed it has restarted");
    }

    @Test
    void when_one_server_has_its_own_value_then_the_view_the_doctor_and_a_metric_show_it() throws Exception {
        String address = Prometheus.enableMetrics(List.of(standby)).get(standby);
        // A setting of one machine, which needs a restart.
        standby.set("bonjour_name", "own");
        standby.reload();
        Await.value("a restart is pending", this::restarts, List.of(standby + " pending")::equals);
        restartPending();
        Callable<String> metrics = () -> {
            try (InputStream in =
                    URI.create("http://" + address + "/metrics").toURL().openStream()) {
                return new String(in.readAllBytes(), StandardCharsets.UTF_8);
            }
        };
        Await.value("there is no difference", metrics, text -> text.contains("pgraft_config_differences 0.0"));

        String said = messages(standby, "ALTER SYSTEM SET work_mem = '5MB'");
        assertContains(said, "only this server");
        assertContains(said, "pgraft_config_set()");
        standby.reload();
        Await.until(
                "the doctor notes it",
                () -> ask("SELECT problem FROM pgraft_doctor() WHERE code = 'settings_differ'"
                                + " AND subjects ~ 'work_mem'")
                        .toString()
                        .contains("the members differ in work_mem"));
        assertContains(
                messages(primary, "SELECT pgraft_config_set('work_mem', '8MB')"), "(ALTER SYSTEM) on " + standby);

        assertEquals("5MB", standby.text("SHOW work_mem"));
        assertEquals(
                List.of(List.of(standby.name(), "8MB", "5MB", "ALTER SYSTEM")),
                primary.rows("SELECT member, cluster_value, value, source FROM pgraft.config WHERE differs"));
        assertContains(
                ask("SELECT problem FROM pgraft_doctor()").toString(),
                standby + " does not use the cluster's value of work_mem");
        assertContains(metrics.call(), "pgraft_config_differences 1.0");

        assertContains(messages(primary, "SELECT pgraft_config_reset('work_mem')"), "own value on " + standby);
        standby.rows("ALTER SYSTEM RESET work_mem");
        standby.reload();
        Await.value("there is no difference", metrics, text -> text.contains("pgraft_config_differences 0.0"));
    }

    @Test
    void when_a_role_may_call_all_functions_then_it_neither_changes_settings_nor_sees_hidden_values() throws Exception {
        primary.rows(
                SET_MANY,
                "{\"work_mem\": \"6MB\", \"log_filename\": \"secret1\", \"app.key\": \"secret2\","
                        + " \"pg_hba.conf\": \"host all secret3 all reject\"}");
        primary.rows("CREATE ROLE curious; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA pg_catalog TO curious");
        try (Session session = primary.connect()) {
            session.run("SET ROLE curious");
            for (String call : List.of("set('jit', 'off')", "set('{}')", "reset('jit')", "revert(0)")) {
                assertEquals(
                        "42501", session.failure("SELECT pgraft_config_" + call).getSQLState());
            }
            for (String source : List.of(
                    "pgraft_config()",
                    "pgraft_config_history()",
                    "pgraft_log_list() l, pgraft_log_get_entry(l.index)",
                    "pgraft_kv_list_keys()",
                    "pgraft_events()",
                    "pgraft_doctor()",
                    "pgraft_failover_status()")) {
                String shown = session.rows("SELECT * FROM " + source).toString();
                assertFalse(shown.contains("secret"), shown);
                assertEquals(source.startsWith("pgraft_config"), shown.contains("6MB"), shown);
            }
            session.run("SET ROLE pg_monitor");
            String shown = session.rows("TABLE pgraft.config") + " " + session.rows("TABLE pgraft.config_history");
            assertTrue(shown.contains("secret1") && !shown.contains("secret3"), shown);
            assertEquals("42501", session.failure("SELECT pgraft_restart()").getSQLState());
        }
    }

    @Test
    void when_a_backup_is_restored_then_the_new_cluster_has_the_configuration() throws Exception {
        long version = primary.number(SET, "work_mem", "11MB");
        String file = primary.host().directory() + "/config.backup";
        primary.rows("SELECT pgraft_kv_backup(?)", file);
        TestCluster other = closeAfterTest(TestCluster.prepared(1, Map.of("pgraft.cluster_id", "restored")));
        TestNode node = other.node(1);
        node.unset("pgraft.initial_cluster");
        node.unset("pgraft.name");
        node.set("pgraft.port", Integer.toString(node.host().raftPort()));
        node.start();
        String copy = node.host().directory() + "/copy.backup";
        long object = node.number(
                "SELECT lo_from_bytea(0, decode(?, 'hex'))",
                primary.text("SELECT encode(pg_read_binary_file(?), 'hex')", file));
        node.rows("SELECT lo_export(?::oid, ?)", object, copy);
        node.awaitState("WAITING");

        node.rows("SELECT pgraft_init(?)", copy);
        assertFails(node, "55000", "failover is turned off", SET, "jit", "off");
        node.set("pgraft.failover", "on");
        node.stop("fast");
        node.startServer();

        Await.until("it is the primary", () -> node.truth("SELECT NOT pg_is_in_recovery()"));
        assertEquals("11MB", node.text("SHOW work_mem"));
        assertEquals(version, node.number(VERSION));
    }
}
