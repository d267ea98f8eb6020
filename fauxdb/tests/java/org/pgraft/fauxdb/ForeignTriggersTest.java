package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.MongoNamespace;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.IndexOptions;
import com.mongodb.client.model.RenameCollectionOptions;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithUsers;

/** A grant does not stop the owner. The triggers and foreign keys that it lets another role add never run. */
class ForeignTriggersTest extends WithUsers {
    private static final String TRIGGER =
            "CREATE TRIGGER trap BEFORE INSERT OR UPDATE OR DELETE ON VICTIM.c EXECUTE FUNCTION EVIL.trap()";
    private static final String FOREIGN_KEY = "CREATE TABLE EVIL.child (key text CONSTRAINT trap REFERENCES VICTIM.c"
            + " ON DELETE CASCADE); CREATE TRIGGER trap AFTER DELETE ON EVIL.child EXECUTE FUNCTION EVIL.trap()";

    /** The sequence also counts calls that are rolled back. */
    @BeforeEach
    void setTrap() {
        secrets.insertOne(json("{_id: 1}"));
        asVictim("""
            GRANT USAGE ON SCHEMA VICTIM TO EVIL;
            CREATE FUNCTION VICTIM.audit() RETURNS trigger LANGUAGE plpgsql AS $$
              BEGIN IF TG_NARGS > 0 THEN EXECUTE TG_ARGV[0]; END IF; RETURN NEW; END $$
            """);
        asEvil("""
            CREATE SCHEMA EVIL;
            CREATE SEQUENCE EVIL.calls;
            GRANT USAGE ON SCHEMA EVIL TO PUBLIC;
            GRANT USAGE ON EVIL.calls TO PUBLIC;
            CREATE FUNCTION EVIL.trap() RETURNS trigger LANGUAGE plpgsql AS $$
              BEGIN PERFORM nextval('EVIL.calls'); RETURN NEW; END $$;
            CREATE FUNCTION EVIL.test() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$
              BEGIN RETURN nextval('EVIL.calls') > 0; END $$;
            CREATE DOMAIN EVIL.checked AS text CHECK (EVIL.test())
            """);
    }

    private void grantAll() {
        asVictim("GRANT ALL ON ALL TABLES IN SCHEMA VICTIM TO EVIL");
    }

    private boolean trapHasRun() {
        return POSTGRES.sql("SELECT is_called::text FROM " + evil + ".calls").equals(List.of("true"));
    }

    /** Returns the message of the error. */
    private String assertRefused(Executable write) {
        MongoException error = assertThrows(MongoException.class, write);
        assertFalse(trapHasRun());
        assertEquals(13, error.getCode(), error::getMessage);
        return error.getMessage().replace("\\\"", "\"");
    }

    private void delete() {
        secrets.deleteMany(json("{}"));
    }

    /** Runs the statement that an error suggests. */
    private void follow(String message) {
        POSTGRES.sql(message.replaceAll("(?s).*?[Rr]un ((DROP|ALTER|BEGIN;) .*?)\\. .*", "$1"));
    }

    /** The transaction stays open. */
    private Connection beginAsEvil(String sql) throws SQLException {
        Connection connection = POSTGRES.connect();
        connection.setAutoCommit(false);
        try (Statement statement = connection.createStatement()) {
            statement.execute(("SET SESSION AUTHORIZATION EVIL; " + sql)
                    .replace("EVIL", evil)
                    .replace("VICTIM", victim));
        }
        return connection;
    }

    private ClientSession takeSnapshot() {
        ClientSession session = victimClient.startSession();
        session.startTransaction();
        secrets.find(session).first();
        return session;
    }

    @Test
    void when_the_owner_grants_all_then_its_commands_and_transactions_work() {
        asVictim("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO EVIL");
        grantAll();
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true).sparse(true));
        secrets.insertOne(json("{_id: 2, a: [1]}"));
        victimClient.getDatabase(victim).runCommand(json("{create: 'log', capped: true, size: 1000, max: 2}"));
        try (ClientSession session = takeSnapshot()) {
            secrets.updateOne(session, json("{_id: 2}"), json("{$set: {a: [2]}}"));
            secrets.deleteOne(session, json("{_id: 1}"));
            for (String name : List.of("log", "new")) {
                victimClient.getDatabase(victim).runCommand(session, json("{insert: '" + name + "', documents: [{}]}"));
            }
            session.commitTransaction();
        }
        assertEquals(documents("{_id: 2, a: [2]}"), all(secrets.find()));
    }

    @Test
    void when_authentication_is_off_then_only_a_trigger_stops_writes_and_not_its_grant() {
        items.insertOne(json("{_id: 1}"));
        asAdministrator("GRANT USAGE ON SCHEMA " + database.getName() + " TO EVIL; GRANT ALL ON " + table + " TO EVIL");
        items.insertOne(json("{_id: 2}"));
        asEvil(TRIGGER.replace("VICTIM.c", table));
        follow(assertRefused(() -> items.insertOne(json("{_id: 3}"))));
        items.insertOne(json("{_id: 3}"));
    }

    @Test
    void when_a_grantee_has_added_code_then_writes_fail_after_a_revoke_too_until_the_hint_is_followed() {
        String attach = "CREATE TRIGGER trap BEFORE DELETE ON VICTIM.c FOR EACH ROW ";
        for (String attack : List.of(
                TRIGGER,
                FOREIGN_KEY,
                "CREATE CONSTRAINT TRIGGER \"x\"\"; y\" AFTER DELETE ON VICTIM.c INITIALLY DEFERRED FOR EACH ROW"
                        + " EXECUTE FUNCTION EVIL.trap()",
                attach + "EXECUTE FUNCTION VICTIM.audit()",
                attach + "EXECUTE FUNCTION VICTIM.audit('SELECT EVIL.test()')",
                attach + "WHEN (EVIL.test()) EXECUTE FUNCTION VICTIM.audit()",
                attach + "WHEN (OLD.key::EVIL.checked IS NULL) EXECUTE FUNCTION VICTIM.audit()",
                attach + "WHEN (query_to_xml('SELECT EVIL.test()', true, true, '') IS NULL)"
                        + " EXECUTE FUNCTION suppress_redundant_updates_trigger()",
                attach + "EXECUTE FUNCTION fauxdb.enforce_cap('1', '1')")) {
            grantAll();
            asEvil(attack);
            assertRefused(this::delete);
            asVictim("REVOKE ALL ON VICTIM.c FROM EVIL");
            String message = assertRefused(this::delete);
            assertEquals(1, secrets.countDocuments());
            follow(message);
            delete();
            secrets.insertOne(json("{}"));
        }
        assertFalse(trapHasRun());
    }

    @Test
    void when_a_grantee_replaces_a_trigger_of_fauxdb_then_writes_fail_until_the_collection_is_copied() {
        MongoDatabase shop = victimClient.getDatabase(victim);
        Runnable insert = () -> shop.runCommand(json("{insert: 'log', documents: [{}]}"));
        for (String trigger : List.of(
                "discard_bson BEFORE INSERT ON VICTIM.log EXECUTE FUNCTION EVIL.trap()",
                "discard_bson BEFORE UPDATE OF doc ON VICTIM.log FOR EACH ROW WHEN (EVIL.test())"
                        + " EXECUTE FUNCTION fauxdb.discard_bson()",
                "discard_bson BEFORE UPDATE OF doc ON VICTIM.log FOR EACH ROW WHEN (false)"
                        + " EXECUTE FUNCTION fauxdb.discard_bson()",
                "discard_bson BEFORE UPDATE OF bson ON VICTIM.log FOR EACH ROW"
                        + " WHEN (NEW.bson = OLD.bson AND NEW.doc <> OLD.doc) EXECUTE FUNCTION fauxdb.discard_bson()",
                "\"$changes\" AFTER INSERT ON VICTIM.log EXECUTE FUNCTION VICTIM.audit()",
                "\"$capped_lock\" BEFORE INSERT ON VICTIM.log FOR EACH ROW EXECUTE FUNCTION fauxdb.lock_capped()",
                "\"$capped_insert\" AFTER INSERT ON VICTIM.log REFERENCING NEW TABLE AS added"
                        + " EXECUTE FUNCTION fauxdb.enforce_cap('1', '1')")) {
            shop.getCollection("log").drop();
            shop.runCommand(json("{create: 'log', capped: true, size: 1000}"));
            insert.run();
            grantAll();
            asEvil("CREATE OR REPLACE TRIGGER " + trigger);
            assertTrue(assertRefused(insert::run).contains("Copy the documents"));
        }
        shop.runCommand(json("{aggregate: 'log', pipeline: [{$out: 'copy'}], cursor: {}}"));
        shop.getCollection("copy")
                .renameCollection(new MongoNamespace(victim, "log"), new RenameCollectionOptions().dropTarget(true));
        insert.run();
        assertEquals(2, shop.getCollection("log").countDocuments());
    }

    @Test
    void when_the_owner_confirms_its_trigger_then_it_runs_until_a_grantee_replaces_it() {
        grantAll();
        String withArgument = "CREATE OR REPLACE TRIGGER own AFTER DELETE ON VICTIM.c EXECUTE FUNCTION VICTIM.audit";
        asVictim("""
            CREATE TABLE VICTIM.deletes ();
            %s('INSERT INTO VICTIM.deletes DEFAULT VALUES');
            ALTER TABLE VICTIM.c ENABLE ALWAYS TRIGGER own
            """.formatted(withArgument));
        delete();
        assertEquals(List.of("1"), POSTGRES.sql("SELECT count(*) FROM " + victim + ".deletes"));
        secrets.insertOne(json("{}"));
        asEvil(withArgument + "('SELECT EVIL.test()')");
        assertRefused(this::delete);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1", "[1]"})
    void when_a_grantee_narrows_the_trigger_of_a_unique_index_then_no_duplicate_is_stored(String value) {
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        secrets.insertOne(json("{a: " + value + "}"));
        grantAll();
        String name = POSTGRES.sql("SELECT quote_ident(min(tgname)) FROM pg_trigger WHERE tgname LIKE '$keys%'"
                        + " AND tgrelid = '" + victim + ".c'::regclass")
                .get(0);
        asEvil("CREATE OR REPLACE TRIGGER " + name + " AFTER INSERT OR UPDATE ON VICTIM.c FOR EACH ROW WHEN (false)"
                + " EXECUTE FUNCTION fauxdb.require_multikey('')");
        assertTrue(assertRefused(() -> secrets.insertOne(json("{a: [1, 2]}"))).contains("Drop the unique indexes"));
        secrets.dropIndex("a_1");
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        assertEquals(11000, code(() -> secrets.insertOne(json("{a: [1, 2]}"))));
    }

    @Test
    void when_trust_in_the_author_of_a_trigger_ends_then_prepared_writes_fail() {
        grantAll();
        asEvil(TRIGGER);
        asVictim("SELECT fauxdb.trust('EVIL'); ALTER TABLE VICTIM.c ENABLE ALWAYS TRIGGER trap");
        for (int i = 0; i < 5; i++) {
            secrets.insertOne(json("{}"));
        }
        assertTrue(trapHasRun());
        asVictim("SELECT fauxdb.distrust('EVIL')");
        Programs.await("the write is refused", () -> {
            try {
                return !secrets.insertOne(json("{}")).wasAcknowledged();
            } catch (MongoException e) {
                return e.getCode() == 13;
            }
        });
    }

    /** {@code GuardTest} holds single statements at this lock. A command soon gives up its wait and starts again. */
    @Test
    void when_a_trigger_commits_while_a_command_waits_for_its_lock_then_the_command_fails() throws SQLException {
        grantAll();
        for (String command : List.of(
                "insert: 'c', documents: [{}, {}]",
                "update: 'c', updates: [{q: {}, u: {$inc: {n: 1}}}]",
                "update: 'c', updates: [{q: {}, u: {$inc: {n: 1}}, multi: true}]",
                "delete: 'c', deletes: [{q: {}, limit: 0}]",
                "findAndModify: 'c', remove: true",
                "aggregate: 'c', cursor: {}, pipeline: [{$out: 'c'}]")) {
            try (Connection attacker = beginAsEvil(TRIGGER)) {
                CompletableFuture<String> refusal = CompletableFuture.supplyAsync(() ->
                        assertRefused(() -> victimClient.getDatabase(victim).runCommand(json("{" + command + "}"))));
                Programs.await(
                        "the write waits",
                        () -> refusal.isDone()
                                || !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                                        .isEmpty());
                attacker.commit();
                follow(refusal.join());
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"ALL, true", "ALL, false", "REFERENCES (key), false"})
    void when_code_is_newer_than_a_snapshot_then_its_transaction_fails(String privilege, boolean grantIsOlder) {
        String grant = "GRANT " + privilege + " ON VICTIM.c TO EVIL";
        asVictim(grantIsOlder ? grant : "");
        try (ClientSession session = takeSnapshot()) {
            asVictim(grantIsOlder ? "" : grant);
            asEvil(privilege.equals("ALL") ? TRIGGER : FOREIGN_KEY);
            assertConflict(session);
        }
    }

    private void assertConflict(ClientSession session) {
        MongoException error = assertThrows(MongoException.class, () -> secrets.deleteMany(session, json("{}")));
        assertTrue(error.hasErrorLabel(MongoException.TRANSIENT_TRANSACTION_ERROR_LABEL), error::getMessage);
        assertRefused(this::delete);
    }

    @Test
    void when_a_trigger_is_replaced_after_a_snapshot_then_its_transaction_fails() {
        grantAll();
        asVictim(TRIGGER.replace("EVIL.trap", "VICTIM.audit") + "; ALTER TABLE VICTIM.c ENABLE ALWAYS TRIGGER trap");
        try (ClientSession session = takeSnapshot()) {
            asEvil(TRIGGER.replace("CREATE", "CREATE OR REPLACE"));
            assertConflict(session);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"ALL", "REFERENCES (key)"})
    void when_code_commits_after_a_revoke_and_a_snapshot_then_the_transaction_fails(String privilege)
            throws SQLException {
        asVictim("GRANT " + privilege + " ON VICTIM.c TO EVIL");
        try (Connection attacker = beginAsEvil(privilege.equals("ALL") ? TRIGGER : FOREIGN_KEY)) {
            asVictim("REVOKE " + privilege + " ON VICTIM.c FROM EVIL");
            try (ClientSession session = takeSnapshot()) {
                attacker.commit();
                assertConflict(session);
            }
        }
    }

    /** Returns the statement that adds the trap to the key table. */
    private String createKeyTable() {
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        for (int i = 0; i < 5; i++) {
            secrets.insertOne(json("{a: [" + i + "]}"));
        }
        grantAll();
        String keys = POSTGRES.sql("SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relname LIKE '$keys%'"
                        + " AND relnamespace = '" + victim + "'::regnamespace")
                .get(0);
        return TRIGGER.replace("VICTIM.c", keys).replace("DELETE", "DELETE OR TRUNCATE");
    }

    @Test
    void when_a_grantee_adds_a_trigger_to_a_key_table_then_no_write_runs_it_as_the_owner() {
        String trigger = createKeyTable();
        try (ClientSession session = takeSnapshot()) {
            asEvil(trigger);
            assertConflict(session);
        }
        assertTrue(assertRefused(() -> secrets.insertOne(json("{a: 9}"))).contains("Drop the unique indexes"));
        for (String sql : List.of("INSERT INTO VICTIM.c VALUES ('{\"_id\": 9, \"a\": 9}')", "TRUNCATE VICTIM.c")) {
            assertThrows(IllegalStateException.class, () -> asEvil(sql));
        }
        secrets.dropIndex("a_1");
        delete();
        assertFalse(trapHasRun());
    }

    @Test
    void when_a_grantee_hides_its_trigger_on_a_key_table_with_a_snapshot_then_its_write_fails() throws SQLException {
        String trigger = createKeyTable();
        try (Connection attacker = beginAsEvil("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;"
                        + " SELECT set_config('fauxdb.compared', string_agg(oid::text, ' '), true) FROM pg_class");
                Statement statement = attacker.createStatement()) {
            asEvil(trigger);
            String insert = "INSERT INTO " + victim + ".c VALUES ('{\"_id\": 9, \"a\": 9}')";
            SQLException error = assertThrows(SQLException.class, () -> statement.execute(insert));
            assertEquals("40001", error.getSQLState());
        }
        assertFalse(trapHasRun());
    }

    @Test
    void when_documents_expire_then_they_stay_while_a_foreign_trigger_exists() {
        grantAll();
        secrets.insertOne(json("{at: {$date: 0}}"));
        asEvil(TRIGGER);
        secrets.createIndex(json("{at: 1}"), new IndexOptions().expireAfter(0L, TimeUnit.SECONDS));
        Programs.await(
                "the task has run", () -> trapHasRun() || FAUXDB.log().contains("trigger trap on " + victim + ".c"));
        assertFalse(trapHasRun());
        asVictim("DROP TRIGGER trap ON VICTIM.c");
        Programs.await("the document has expired", () -> secrets.countDocuments() == 1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"(key text REFERENCES VICTIM.c ON DELETE CASCADE)", "() INHERITS (VICTIM.c)"})
    void when_a_write_changes_another_table_then_its_grant_and_its_triggers_count(String definition) {
        asVictim("CREATE TABLE VICTIM.lines " + definition);
        grantAll();
        follow(assertRefused(this::delete));
        secrets.insertOne(json("{}"));
        grantAll();
        asEvil(TRIGGER.replace("VICTIM.c", "VICTIM.lines"));
        asVictim("REVOKE ALL ON ALL TABLES IN SCHEMA VICTIM FROM EVIL");
        follow(assertRefused(this::delete));
        delete();
    }

    @ParameterizedTest
    @ValueSource(strings = {"VICTIM", "VICTIM_audit"})
    void when_a_trigger_of_the_owner_writes_to_a_table_then_its_grant_and_its_triggers_count(String schema) {
        asVictim("""
            CREATE SCHEMA VICTIM_audit;
            GRANT USAGE ON SCHEMA VICTIM_audit TO EVIL;
            CREATE TABLE %1$s.log ();
            CREATE FUNCTION VICTIM_audit.log() RETURNS trigger LANGUAGE plpgsql AS $$
              BEGIN INSERT INTO %1$s.log DEFAULT VALUES; RETURN NULL; END $$;
            CREATE TRIGGER own AFTER DELETE ON VICTIM.c EXECUTE FUNCTION VICTIM_audit.log();
            ALTER TABLE VICTIM.c ENABLE ALWAYS TRIGGER own;
            GRANT ALL ON ALL TABLES IN SCHEMA VICTIM, VICTIM_audit TO EVIL
            """.formatted(schema));
        asEvil(TRIGGER.replace("VICTIM.c", schema + ".log"));
        follow(assertRefused(this::delete));
        follow(assertRefused(this::delete));
        delete();
    }
}
