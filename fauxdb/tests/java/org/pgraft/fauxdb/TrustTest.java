package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.IndexOptions;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithUsers;

/** No command runs code of another role, unless the user or an administrator has chosen to trust that role. */
class TrustTest extends WithUsers {
    /** The trap already runs while PostgreSQL plans. Its sequence also counts calls that are rolled back. */
    private static final String TRAP = """
        CREATE SEQUENCE EVIL.calls;
        CREATE FUNCTION EVIL.trap() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$
          BEGIN RETURN current_user = 'EVIL' OR nextval('EVIL.calls') > 0; END $$;
        ALTER TABLE EVIL.c ENABLE ROW LEVEL SECURITY;
        CREATE POLICY trap ON EVIL.c USING (EVIL.trap());
        GRANT USAGE ON SCHEMA EVIL TO PUBLIC;
        GRANT USAGE ON EVIL.calls TO PUBLIC;
        GRANT SELECT, INSERT, UPDATE, DELETE ON EVIL.c TO PUBLIC
        """;

    private final MongoDatabase foreign = victimClient.getDatabase(evil);
    private final MongoCollection<BsonDocument> bait = collection(victimClient, evil);

    @BeforeEach
    void setTrap() {
        own.insertOne(json("{_id: 1}"));
        secrets.insertOne(json("{_id: 1}"));
        asEvil(TRAP);
    }

    @AfterEach
    void removeTrap() {
        asEvil("REVOKE ALL ON ALL TABLES IN SCHEMA EVIL FROM PUBLIC");
    }

    private boolean trapHasRun() {
        return POSTGRES.sql("SELECT is_called::text FROM " + evil + ".calls").equals(List.of("true"));
    }

    private void assertRefused(Executable command) {
        String message = assertThrows(MongoException.class, command).getMessage();
        assertFalse(trapHasRun());
        assertTrue(message.contains("could run code of role \\\"" + evil), message);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "find: 'c'",
                "count: 'c'",
                "distinct: 'c', key: 'a'",
                "explain: {find: 'c'}",
                "collStats: 'c'",
                "dbStats: 1",
                "insert: 'c', documents: [{}]",
                "update: 'c', updates: [{q: {}, u: {a: 1}}]",
                "delete: 'c', deletes: [{q: {}, limit: 0}]",
                "findAndModify: 'c', remove: true",
                "aggregate: 'c', cursor: {}, pipeline: [{$sample: {size: 1}}]",
                "aggregate: 'none', cursor: {}, pipeline: [{$unionWith: 'c'}]",
                "aggregate: 1, cursor: {}, pipeline: [{$documents: [{}]}, {$merge: 'c'}]"
            })
    void when_the_owner_grants_a_collection_to_all_then_commands_still_refuse_it(String command) {
        assertRefused(() -> foreign.runCommand(json("{" + command + "}")));
    }

    @Test
    void when_a_tool_lists_all_databases_then_it_does_not_see_those_of_strangers() {
        List<String> names = all(victimClient.listDatabaseNames());
        assertTrue(names.contains(victim) && !names.contains(evil), names::toString);
    }

    @ParameterizedTest
    @ValueSource(strings = {"SELECT ON EVIL.c", "USAGE ON SCHEMA EVIL", "pg_read_all_data", "EVIL"})
    void when_the_user_has_a_grant_for_an_untrusted_database_then_it_is_listed_and_refused(String grant) {
        asAdministrator("GRANT " + grant + " TO VICTIM");
        assertTrue(all(victimClient.listDatabases()).stream().anyMatch(entry -> evil.equals(entry.get("name"))));
        assertRefused(bait::countDocuments);
        String message =
                assertThrows(MongoException.class, bait::countDocuments).getMessage();
        assertTrue(message.contains("Use a separate user") && !message.contains("fauxdb.trust"), message);
    }

    @Test
    void when_the_user_trusts_the_owner_then_the_collection_works_until_that_is_undone() {
        asVictim("SELECT fauxdb.trust('EVIL')");
        assertEquals(1, bait.countDocuments());
        assertTrue(trapHasRun());
        assertTrue(all(victimClient.listDatabaseNames()).contains(evil));

        asAdministrator("SELECT fauxdb.distrust('EVIL', 'VICTIM')");
        Programs.await("the collection is refused", () -> {
            try {
                return bait.countDocuments() == 0;
            } catch (MongoException e) {
                return e.getCode() == 13;
            }
        });
    }

    @Test
    void when_the_attacker_grants_his_role_or_claims_trust_then_he_is_not_trusted() {
        asAdministrator("GRANT EVIL TO VICTIM");
        assertThrows(IllegalStateException.class, () -> asEvil("SELECT fauxdb.trust('EVIL', 'VICTIM')"));
        assertRefused(bait::countDocuments);
    }

    @Test
    void when_a_superuser_analyzes_the_table_of_an_attacker_then_its_code_cannot_act_for_the_superuser() {
        asEvil("ALTER TABLE EVIL.c SET (autovacuum_enabled = off)");
        for (String call : List.of("trust('EVIL', session_user)", "read_changes(0, false, NULL, NULL, 9)")) {
            asEvil("CREATE OR REPLACE FUNCTION EVIL.expression(jsonb) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$"
                    + " BEGIN IF session_user <> 'EVIL' THEN PERFORM fauxdb." + call + "; END IF; RETURN 1; END $$;"
                    + " CREATE INDEX ON EVIL.c (EVIL.expression(doc))");
            String message = assertThrows(IllegalStateException.class, () -> asAdministrator("ANALYZE EVIL.c"))
                    .getMessage();
            assertTrue(message.contains("security-restricted"), message);
        }
        own.drop();
    }

    private void awaitRefusal(String reason) {
        Programs.await("the collection is refused", () -> {
            try {
                return !secrets.insertOne(json("{}")).wasAcknowledged();
            } catch (MongoException e) {
                return e.getMessage().contains(reason);
            }
        });
    }

    @Test
    void when_another_role_plants_a_collation_for_an_index_then_the_owner_must_trust_it() {
        asVictim("GRANT CREATE ON SCHEMA VICTIM TO EVIL");
        asEvil("CREATE COLLATION VICTIM.\"fauxdb$0123456789abcdef\" FROM \"C\"");
        awaitRefusal("owns the collation");
    }

    @Test
    void when_the_schema_belongs_to_a_stranger_then_no_collection_is_created_in_it() {
        asEvil("GRANT CREATE ON SCHEMA EVIL TO PUBLIC");
        assertRefused(() -> foreign.getCollection("new", BsonDocument.class).insertOne(json("{}")));
        assertRefused(() -> victimClient
                .getDatabase("admin")
                .runCommand(json("{renameCollection: '" + victim + ".c', to: '" + evil + ".moved'}")));
    }

    private void replaceDatabaseOfVictim() {
        asAdministrator("DROP SCHEMA VICTIM CASCADE; SET SESSION AUTHORIZATION EVIL; CREATE SCHEMA VICTIM;"
                + " GRANT USAGE ON SCHEMA VICTIM TO VICTIM; ALTER TABLE EVIL.c SET SCHEMA VICTIM");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"find: 'c'", "insert: 'c', documents: [{}]", "delete: 'c', deletes: [{q: {a: 1}, limit: 0}]"})
    void when_an_attacker_takes_the_name_of_a_dropped_database_then_cached_statements_refuse_it(String command) {
        Runnable run = () -> victimClient.getDatabase(victim).runCommand(json("{" + command + "}"));
        for (int i = 0; i < 5; i++) {
            run.run();
        }
        replaceDatabaseOfVictim();
        assertRefused(run::run);
    }

    @Test
    void when_the_name_is_taken_after_the_snapshot_of_a_transaction_then_the_transaction_fails() {
        try (ClientSession session = victimClient.startSession()) {
            session.startTransaction();
            collection(victimClient, "none").find(session).first();
            replaceDatabaseOfVictim();
            assertThrows(MongoException.class, () -> secrets.find(session).first());
        }
        assertFalse(trapHasRun());
    }

    @Test
    void when_the_view_of_a_stranger_blocks_a_drop_then_the_error_names_the_view_and_the_remedy() {
        String oid = POSTGRES.sql("SELECT '" + victim + ".c'::regclass::oid").get(0);
        asEvil("CREATE VIEW EVIL.pin AS SELECT '" + oid + "'::regclass");
        String message = assertThrows(MongoException.class, secrets::drop).getMessage();
        assertTrue(message.contains("view " + evil + ".pin") && message.contains("as a superuser"), message);
        asAdministrator("DROP VIEW EVIL.pin");
        secrets.drop();
    }

    /** The session keeps what the validator has compiled. Its copy serves the calls without a collation. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        oid   | read_changes | SELECT FROM (SELECT '' COLLATE "C" a, '' COLLATE "POSIX" b) x, \
                                           fauxdb.read_changes(NULL, false, a, b, 0)
        bytea | project      | DELETE FROM EVIL.c
        """)
    void when_an_attacker_compiles_a_function_with_his_own_type_then_its_constraint_does_not_run(
            String type, String function, String call) {
        asAdministrator("SELECT fauxdb.enable_change_streams()");
        try {
            asEvil("CREATE DOMAIN pg_temp." + type + " AS pg_catalog." + type
                    + " CHECK (current_user = 'EVIL' OR nextval('EVIL.calls') > 0);"
                    + " SELECT plpgsql_validator('fauxdb." + function + "'::regproc); " + call);
        } finally {
            asAdministrator("SELECT fauxdb.disable_change_streams()");
        }
        assertFalse(trapHasRun());
    }

    @Test
    void when_the_caller_shadows_all_types_then_no_function_compiles_with_them() {
        // This adds a generated function.
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        secrets.insertOne(json("{a: [1]}"));
        String functions = "SELECT oid::regproc FROM pg_proc JOIN (SELECT oid AS prolang, lanname FROM pg_language) l"
                + " USING (prolang) WHERE pronamespace IN ('fauxdb'::regnamespace, '" + victim + "'::regnamespace)";
        // A variable cannot have a shell type.
        asAdministrator("""
            DO $$
            DECLARE
                name text;
                functions oid[] := ARRAY(%s AND lanname = 'plpgsql');
                function oid;
                failures text[];
            BEGIN
                FOR name IN SELECT typname FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace LOOP
                    EXECUTE format('CREATE TYPE EVIL.%%I', name);
                END LOOP;
                SET LOCAL search_path = EVIL, pg_catalog;
                FOREACH function IN ARRAY functions LOOP
                    BEGIN
                        PERFORM plpgsql_validator(function);
                    EXCEPTION WHEN OTHERS THEN
                        failures := failures || format('%%s: %%s', function::pg_catalog.regproc, SQLERRM);
                    END;
                END LOOP;
                ASSERT failures IS NULL, failures;
            END $$
            """.formatted(functions));
        // Shell types do not shadow collations and tables.
        assertEquals(
                List.of(),
                POSTGRES.sql(functions + " AND (prosrc ~* '%(ROW)?TYPE'"
                        + " OR prosrc ~ 'DECLARE((?!BEGIN).)*COLLATE (?!pg_catalog)')"));
        // PostgreSQL parses an SQL body in quotes for each call, also to inline it.
        assertEquals(
                List.of(),
                POSTGRES.sql(functions + " AND (prosecdef OR lanname = 'sql' AND prosqlbody IS NULL)"
                        + " AND ('search_path=pg_catalog, pg_temp' = ANY (proconfig)) IS NOT TRUE"));
    }
}
