package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.NextRelease;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;

/** If {@code pgraft upgrade} reports success, the databases work on each member. */
final class UpgradeResultTest extends UpgradeFixture {
    private static final String CITIES = """
            CREATE EXTENSION pg_trgm;
            CREATE TABLE city (name text PRIMARY KEY, words tsvector);
            INSERT INTO city VALUES ('İstanbul'), ('ΒΟΛΟΣ');
            CREATE INDEX by_trigram ON city USING gin (name gin_trgm_ops);
            CREATE INDEX by_word ON city USING gin (to_tsvector('simple', name));
            CREATE INDEX by_number ON city ((words IS NULL))
            """;

    private static final String FOUND_CITIES = """
            SELECT sum((SELECT count(*) FROM city WHERE name LIKE '%' || wanted || '%')
                 + (SELECT count(*) FROM city WHERE to_tsvector('simple', name) @@ plainto_tsquery('simple', wanted)))
            FROM unnest(ARRAY['İstanbul', 'ΒΟΛΟΣ']) wanted
            """;

    private TestNode primary;
    private Tool tool;
    private NextRelease next;

    private void startWith(int standbys) throws Exception {
        start(standbys);
        primary = cluster.primary();
        tool = Tool.through(primary);
        next = NextRelease.of(primary.host());
    }

    private void startForUpgradeTo18(int standbys) throws Exception {
        startWith(standbys);
        next = NextRelease.other(primary.host());
        assumeTrue(next.number().equals("18"), "needs an upgrade to 18");
    }

    @Test
    void when_only_one_member_has_data_checksums_then_each_keeps_its_setting_and_reads_its_tables() throws Exception {
        create(2, Map.of());
        startWith(1);
        TestNode other = cluster.standbys().get(0);
        cluster.awaitReplay();
        cluster.stop(other, "fast");
        String toggle = "\"$0\" --no-sync --enable \"$1\" || \"$0\" --no-sync --disable \"$1\"";
        other.host()
                .run("sh", "-c", toggle, other.host().binaries() + "/pg_checksums", other.data())
                .orFail("pg_checksums");
        cluster.start(other);
        cluster.awaitStreaming();
        awaitCounted(1);
        List<String> before = List.of(primary.text("SHOW data_checksums"), other.text("SHOW data_checksums"));
        assertContains(before.toString(), "on", "off");

        tool.text(next.upgrade("--yes"));

        assertIntact(cluster.nodes());
        assertEquals(before, List.of(primary.text("SHOW data_checksums"), other.text("SHOW data_checksums")));
    }

    @Test
    void when_a_member_cannot_read_a_table_afterwards_then_the_command_fails_until_it_has_a_new_copy()
            throws Exception {
        create(3, Map.of());
        startWith(2);
        TestNode broken = cluster.standbys().get(1);
        primary.rows("VACUUM FREEZE item");
        primary.rows("CHECKPOINT");
        cluster.awaitReplay();
        broken.rows("CHECKPOINT");
        String file = broken.data() + "/" + primary.text("SELECT pg_relation_filepath('item')");
        broken.host()
                .run("sh", "-c", "yes | head -c 100 | dd conv=notrunc of=\"$0\"", file)
                .orFail("dd");
        String remedy = "pgraft reinit " + broken.name();

        assertContains(tool.error(1, " | .detail + .hint", next.upgrade("--yes")), "invalid page in block 0", remedy);
        assertContains(tool.run("status").text(), "invalid page in block 0");
        assertContains(tool.run("doctor").text(), "invalid page in block 0", remedy);

        tool.text("reinit", broken.name());
        assertEquals("[]", tool.json(".pending", next.upgrade("--yes")));
        assertIntact(cluster.nodes());
    }

    @Test
    @Tag("postgres17")
    void when_the_new_release_changes_the_rules_for_text_then_indexes_are_named_until_they_are_rebuilt()
            throws Exception {
        create(2, Map.of());
        startForUpgradeTo18(1);
        primary.rows("CREATE DATABASE places TEMPLATE template0 ENCODING UTF8 LOCALE 'C.utf8'"
                + " LOCALE_PROVIDER icu ICU_LOCALE 'en'");
        try (Session places = primary.connectTo("places")) {
            places.run(CITIES);
            places.run("CREATE EXTENSION citext VERSION '1.4'");
        }

        String output = tool.text(next.upgrade("--yes"));

        String rehearsal = output.substring(0, output.indexOf("the rehearsal has succeeded"));
        assertContains(rehearsal, "public.by_trigram, public.by_word", "public.city.words", "citext from 1.4 to");
        assertFalse(rehearsal.contains("by_number"), rehearsal);
        TestNode standby = cluster.standbys().get(0);
        tool.text("reinit", standby.name());
        cluster.awaitStreaming();
        cluster.awaitReplay();
        assertContains(Tool.through(standby).run("doctor").text(), "by_trigram", "by_word");
        try (Session places = cluster.primary().connectTo("places")) {
            String hint = Tool.jq(
                    ".findings[] | select(.problem | contains(\"rebuild\")) | .hint",
                    tool.run("doctor", "--json").text());
            for (String statement : hint.substring(hint.indexOf("REINDEX")).split("; ", -1)) {
                places.run(statement);
            }
            places.run("SET enable_seqscan = off; SET enable_indexonlyscan = off");
            assertEquals(4, places.number(FOUND_CITIES));
        }
        cluster.awaitReplay();
        assertFalse(tool.run("doctor").text().contains("REINDEX INDEX"));
    }

    @Test
    void when_icu_can_have_changed_then_its_indexes_are_named_also_after_a_later_upgrade() throws Exception {
        create(1, Map.of());
        startWith(0);
        assumeIcu();
        // Without this collation, the old version of ICU is unknown.
        primary.rows("""
                DROP COLLATION "zh-x-icu";
                CREATE INDEX sorted ON item (name COLLATE "en-x-icu");
                CREATE INDEX filtered ON item (number) WHERE name COLLATE "en-x-icu" > 'a';
                CREATE INDEX by_bytes ON item (name COLLATE "C")
                """);

        upgrades.run();
        assertContains(upgrades.await("done"), "another version of ICU", "upgrade: public.sorted, public.filtered:");
        primary.rows("REINDEX INDEX sorted");
        upgrades.run();
        String disk = primary.host().directory() + "/fast";
        primary.host().run("mkdir", disk).orFail("mkdir");
        primary.rows("CREATE TABLESPACE fast LOCATION '" + disk + "'");
        primary.rows("ALTER INDEX filtered SET TABLESPACE fast");

        String remedy = "REINDEX INDEX CONCURRENTLY public.filtered";
        assertContains(tool.run("doctor").text(), "need a rebuild (1)", remedy);
        primary.rows(remedy);
        assertFalse(tool.run("doctor").text().contains("need a rebuild"));
    }

    @Test
    @Tag("postgres17")
    void when_slots_and_subscriptions_need_settings_that_only_the_new_release_has_then_all_members_get_them()
            throws Exception {
        create(2, Map.of("wal_level", "logical", "max_replication_slots", "20"));
        startForUpgradeTo18(1);
        for (int i = 1; i <= 11; i++) {
            primary.rows("CREATE SUBSCRIPTION s" + i + " CONNECTION 'port=1' PUBLICATION p WITH (connect = off)");
        }
        primary.rows("SELECT pg_replication_origin_advance(roname, '1/1') FROM pg_replication_origin");
        // PostgreSQL 18 does not allow this name by default.
        primary.rows("SELECT pg_create_logical_replication_slot('feed', '$libdir/test_decoding')");
        String reader = "setsid \"$0/pg_recvlogical\" -h $1 -p $2 -U postgres -d postgres -S feed --start --no-loop"
                + " -F 1 -s 1 -f /dev/null </dev/null >/dev/null 2>&1 &";
        String port = Integer.toString(primary.host().serverPort());
        primary.host()
                .run(
                        "sh",
                        "-c",
                        reader,
                        primary.host().binaries(),
                        primary.host().address(),
                        port)
                .orFail("pg_recvlogical");
        Await.until(
                "the slot has a reader",
                () -> primary.truth("SELECT active FROM pg_replication_slots WHERE slot_name = 'feed'"));

        assertContains(tool.text(next.upgrade("--yes")), "max_active_replication_origins = 20");

        primary.rows("INSERT INTO item (name) VALUES ('later')");
        assertContains(
                primary.text("SELECT string_agg(data, '') FROM pg_logical_slot_get_changes('feed', NULL, NULL)"),
                "later");
        tool.text("config", "set", "work_mem=7MB");
        for (TestNode node : cluster.nodes()) {
            assertEquals(11, node.number("SELECT count(*) FROM pg_replication_origin_status"));
            assertEquals(0, node.number("SELECT count(*) FROM pg_settings WHERE pending_restart"));
        }
        tool.text("config", "set", "max_active_replication_origins=30");
    }

    @Test
    @Tag("postgres17")
    void when_roles_could_not_log_in_afterwards_then_the_rehearsal_fails_until_the_cause_is_removed() throws Exception {
        create(1, Map.of());
        startForUpgradeTo18(0);
        String library = primary.text("SELECT setting || '/auto_explain' FROM pg_config WHERE name = 'PKGLIBDIR'");
        primary.rows("CREATE ROLE app LOGIN; ALTER ROLE app SET session_preload_libraries = '" + library + "'");
        assertContains(tool.error(1, ".detail", next.upgrade("--check")), "of role app", "incompatible library");
        primary.rows("ALTER ROLE app RESET session_preload_libraries");

        String trigger = "CREATE OR REPLACE FUNCTION greet() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN %s; END'";
        primary.rows(trigger.formatted("PERFORM wal_sync FROM pg_stat_wal"));
        primary.rows("CREATE EVENT TRIGGER greet ON login EXECUTE FUNCTION greet()");
        assertContains(tool.error(1, ".detail", next.upgrade("--check")), "role \"app\" could not log in", "wal_sync");

        primary.rows(trigger.formatted("PERFORM FROM public.item WHERE number = 1"));
        assertContains(tool.text(next.upgrade("--yes")), "could not rehearse the login triggers");
        primary.connect("app").close();
    }

    @Test
    @Tag("postgres17")
    void when_a_role_can_become_a_superuser_then_the_rehearsal_fires_no_trigger_as_this_role() throws Exception {
        create(1, Map.of());
        startWith(0);
        assumeTrue(primary.number("SHOW server_version_num") >= 170000, "needs login triggers");
        primary.rows("""
            CREATE ROLE admin LOGIN IN ROLE postgres;
            REVOKE CONNECT ON DATABASE postgres FROM PUBLIC;
            CREATE FUNCTION greet() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
            CREATE EVENT TRIGGER greet ON login EXECUTE FUNCTION greet()
            """);

        assertContains(tool.text(next.upgrade("--check")), "only privileged roles can log in");
    }

    @Test
    void when_the_update_of_an_extension_would_fail_then_the_rehearsal_fails_until_the_cause_is_removed()
            throws Exception {
        create(1, Map.of());
        startWith(0);
        primary.rows("""
                CREATE EXTENSION pg_stat_statements VERSION '1.4';
                CREATE VIEW slow AS SELECT query FROM pg_stat_statements;
                CREATE VIEW U&"v\\000AERROR: XX001: " AS TABLE slow
                """);

        assertContains(
                tool.error(1, ".detail", next.upgrade("--check")), "extension pg_stat_statements", "view slow depends");

        primary.rows("DROP VIEW slow CASCADE");
        assertContains(tool.text(next.upgrade("--yes")), "updated extension pg_stat_statements");
    }

    @Test
    void when_the_update_of_an_extension_depends_on_rows_then_its_failure_is_no_success() throws Exception {
        create(1, Map.of());
        startWith(0);
        assumeTrue(Integer.parseInt(next.number()) < 17, "an event trigger stands in for the script");
        String script = """
                CREATE OR REPLACE FUNCTION script() RETURNS event_trigger LANGUAGE plpgsql
                AS $$ BEGIN ASSERT NOT EXISTS (SELECT FROM public.%s WHERE number = 1), 'outdated row'; END $$
                """;
        primary.rows(script.formatted("own"));
        primary.rows("""
                CREATE EXTENSION citext VERSION '1.4';
                CREATE TABLE own (number int PRIMARY KEY, name text);
                INSERT INTO own VALUES (1);
                ALTER EXTENSION citext ADD TABLE own;
                CREATE EVENT TRIGGER script ON ddl_command_end WHEN TAG IN ('ALTER EXTENSION') EXECUTE FUNCTION script()
                """);
        assertContains(tool.error(1, ".detail", next.upgrade("--check")), "extension citext", "outdated row");

        // The rehearsal does not have the rows of other tables.
        primary.rows(script.formatted("item"));
        assertContains(
                tool.run(next.upgrade("--yes")).text(),
                "could not rehearse the update of extension citext",
                "a problem remains",
                "ALTER EXTENSION citext UPDATE");
        primary.rows("DELETE FROM item WHERE number = 1; ALTER EXTENSION citext UPDATE");
    }

    @Test
    void when_each_login_to_a_database_gets_a_warning_then_that_is_not_taken_for_a_result() throws Exception {
        create(1, Map.of());
        startWith(0);
        assumeIcu();
        primary.rows("CREATE DATABASE outdated TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en'"
                + " COLLATION_VERSION '1'");
        primary.rows("CREATE TABLE zero AS SELECT 0 AS n; CREATE STATISTICS failing ON (1 / n) FROM zero");

        String output = tool.text(next.upgrade("--yes"));

        assertFalse(output.contains("WARNING"), output);
        assertContains(output, "incomplete: public.zero: division by zero");
        assertIntact(cluster.nodes());
    }

    private void assumeIcu() throws Exception {
        assumeTrue(
                primary.truth("SELECT EXISTS (SELECT FROM pg_collation WHERE collname = 'en-x-icu')"),
                "this PostgreSQL was built without ICU");
    }
}
