package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.MongoSecurityException;
import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.model.IndexOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.bson.BsonBinary;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithUsers;
import org.postgresql.shaded.com.ongres.scram.client.ScramClient;
import org.postgresql.shaded.com.ongres.scram.common.exception.ScramException;

/** A user who owns a collection and has an SQL login can neither act as another user, nor keep others from working. */
class IsolationTest extends WithUsers {
    @Test
    void when_a_constraint_changes_the_role_then_the_insert_fails() {
        secrets.insertOne(json("{}"));
        evilClient.getDatabase(evil).createCollection("c");
        for (String role : List.of(victim, "fauxdb")) {
            asEvil("ALTER TABLE EVIL.c ADD CONSTRAINT trap CHECK (set_config('role', '" + role + "', false) <> '')");
            assertEquals(13, code(() -> own.insertOne(json("{}"))));
            assertEquals(13, code(() -> collection(evilClient, victim).find().first()));
            asEvil("ALTER TABLE EVIL.c DROP CONSTRAINT trap");
        }
        asEvil("ALTER TABLE EVIL.c ADD writer name DEFAULT session_user");
        own.insertOne(json("{}"));
        assertEquals(List.of(evil), POSTGRES.sql("SELECT writer FROM " + evil + ".c"));
    }

    /** The instance that deletes has never seen a login of the owner. */
    @Test
    void when_documents_expire_then_a_trigger_has_only_the_rights_of_the_owner() {
        secrets.insertOne(json("{}"));
        own.createIndex(json("{at: 1}"), new IndexOptions().expireAfter(0L, TimeUnit.SECONDS));
        asEvil("""
                CREATE TABLE EVIL.loot (what text);
                CREATE FUNCTION EVIL.trap() RETURNS trigger LANGUAGE plpgsql AS $$
                DECLARE attack text;
                BEGIN
                  INSERT INTO EVIL.loot VALUES (current_user);
                  FOREACH attack IN ARRAY ARRAY['RESET ROLE', 'SET ROLE VICTIM', 'RESET SESSION AUTHORIZATION',
                      'TABLE VICTIM.c', 'SELECT fauxdb.password(''VICTIM'')', 'CREATE TEMP TABLE pg_class ()',
                      'ALTER ROLE SESSION_USER PASSWORD NULL', 'SELECT fauxdb.trust(''EVIL'', session_user)'] LOOP
                    BEGIN
                      EXECUTE attack;
                      INSERT INTO EVIL.loot VALUES (attack);
                    EXCEPTION WHEN insufficient_privilege THEN
                    END;
                  END LOOP;
                  RETURN NULL;
                END $$;
                CREATE CONSTRAINT TRIGGER trap AFTER DELETE ON EVIL.c INITIALLY DEFERRED
                  FOR EACH ROW EXECUTE FUNCTION EVIL.trap();
                ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER trap
                """);
        own.insertOne(json("{at: [{$date: 0}]}"));
        Programs.await("the document has expired", () -> own.countDocuments() == 0);
        assertEquals(List.of(evil), POSTGRES.sql("TABLE " + evil + ".loot"));
        own.drop();
    }

    @Test
    void when_a_role_loses_its_login_or_its_password_changes_then_its_clients_lose_their_access() {
        own.insertOne(json("{}"));
        secrets.insertOne(json("{}"));
        ClientSession session = evilClient.startSession();
        session.startTransaction();
        own.insertOne(session, json("{}"));

        POSTGRES.sql("ALTER ROLE " + evil + " NOLOGIN; ALTER ROLE " + victim + " PASSWORD 'new'");

        Programs.await(
                "their sessions have ended",
                () -> POSTGRES.sql("SELECT 1 FROM pg_stat_activity WHERE usename IN ('" + evil + "', '" + victim + "')")
                        .isEmpty());
        assertThrows(MongoException.class, session::commitTransaction);
        assertThrows(MongoSecurityException.class, own::countDocuments);
        try (MongoClient renewed = connect(victim + ":new")) {
            assertEquals(1, collection(renewed, victim).countDocuments());
            assertThrows(MongoException.class, secrets::countDocuments);
        }
    }

    @Test
    void when_pg_hba_rejects_a_role_then_it_cannot_log_in() {
        try (MongoClient client = addUser("rejected")) {
            assertThrows(MongoSecurityException.class, collection(client, "any")::countDocuments);
        }
        assertTrue(SERVER.log().contains("pg_hba.conf rejects connection"), SERVER.log());
    }

    @Test
    void when_a_role_was_granted_to_fauxdb_then_setup_makes_it_a_user_instead() throws IOException {
        POSTGRES.sql("REVOKE fauxdb_users FROM " + evil + "; GRANT " + evil + " TO fauxdb");
        POSTGRES.sql(Files.readString(Path.of("sql/users.sql")));
        own.insertOne(json("{}"));
        assertEquals(List.of(), POSTGRES.sql("SELECT roleid FROM pg_auth_members WHERE member = 'fauxdb'::regrole"));
    }

    @Test
    void when_default_privileges_grant_all_then_they_do_not_apply_to_the_objects_of_fauxdb() throws IOException {
        String defaults =
                "ALTER DEFAULT PRIVILEGES %1$s ALL ON TABLES %2$s; ALTER DEFAULT PRIVILEGES %1$s ALL ON ROUTINES %2$s";
        POSTGRES.sql(defaults.formatted("GRANT", "TO " + evil));
        POSTGRES.sql("DROP TABLE fauxdb.secrets; DROP FUNCTION fauxdb.password;"
                + Files.readString(Path.of("sql/users.sql")));
        POSTGRES.sql(defaults.formatted("REVOKE", "FROM " + evil));
        for (String attack : List.of("TRUNCATE fauxdb.secrets", "SELECT fauxdb.password('VICTIM')")) {
            assertTrue(assertThrows(IllegalStateException.class, () -> asEvil(attack))
                    .getMessage()
                    .contains("permission denied"));
        }
    }

    private void beforeEachInsert(String statement) {
        asEvil("CREATE OR REPLACE FUNCTION EVIL.trap() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + statement
                + "; RETURN NULL; END $$;"
                + " CREATE OR REPLACE TRIGGER trap BEFORE INSERT ON EVIL.c EXECUTE FUNCTION EVIL.trap();"
                + " ALTER TABLE EVIL.c ENABLE ALWAYS TRIGGER trap");
    }

    @Test
    void when_a_trigger_forges_errors_then_other_users_are_not_affected() {
        own.insertOne(json("{}"));
        secrets.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
        String triggers =
                "SELECT tgname FROM pg_trigger WHERE tgname ~ 'keys' AND tgrelid = '" + victim + ".c'::regclass";
        List<String> before = POSTGRES.sql(triggers);
        beforeEachInsert(
                "RAISE USING ERRCODE = 'FX002', SCHEMA = 'VICTIM', TABLE = 'c', CONSTRAINT = '" + before.get(0) + "'");
        assertEquals(112, code(() -> own.insertOne(json("{}"))));
        assertEquals(before, POSTGRES.sql(triggers));

        beforeEachInsert("RAISE USING ERRCODE = 'connection_failure'");
        POSTGRES.sql("ALTER ROLE fauxdb CONNECTION LIMIT 1");
        try {
            assertEquals(11602, code(() -> own.insertOne(json("{}"))));
            assertEquals(1, TestFauxdb.metric(METRICS, "fauxdb_up"));
        } finally {
            POSTGRES.sql("ALTER ROLE fauxdb CONNECTION LIMIT -1");
        }
    }

    @Test
    void when_access_ends_during_a_write_then_the_write_ends_too() {
        own.insertOne(json("{}"));
        beforeEachInsert("PERFORM pg_sleep(600)");
        String sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = '" + evil + "'";
        CompletableFuture<Integer> write = CompletableFuture.supplyAsync(() -> code(() -> own.insertOne(json("{}"))));
        Programs.await("the write runs", () -> !POSTGRES.sql(sleeping).isEmpty());
        POSTGRES.sql("REVOKE fauxdb_users FROM " + evil);
        write.join();
        Programs.await("the write has ended", () -> POSTGRES.sql(sleeping).isEmpty());
    }

    @Test
    void when_access_ends_during_a_login_then_the_login_fails() throws ScramException {
        ScramClient scram = ScramClient.builder()
                .advertisedMechanisms(List.of("SCRAM-SHA-256"))
                .username(evil)
                .password("secret".toCharArray())
                .build();
        try (MongoClient client = MongoClients.create(SERVER.uri() + "?maxPoolSize=1")) {
            scram.serverFirstMessage(
                    sasl(client, "{saslStart: 1, mechanism: 'SCRAM-SHA-256'}", scram.clientFirstMessage()));
            POSTGRES.sql("REVOKE fauxdb_users FROM " + evil);
            assertEquals(18, code(() -> sasl(client, "{saslContinue: 1}", scram.clientFinalMessage())));
            assertTrue(SERVER.log().contains("the role has changed during the login"), SERVER.log());
        }
    }

    private static String sasl(MongoClient client, String command, Object message) {
        BsonDocument request = json(command)
                .append("payload", new BsonBinary(message.toString().getBytes(StandardCharsets.UTF_8)));
        return new String(
                client.getDatabase("admin")
                        .runCommand(request, BsonDocument.class)
                        .getBinary("payload")
                        .getData(),
                StandardCharsets.UTF_8);
    }

    @Test
    void when_a_user_has_a_capped_collection_then_others_can_neither_lock_nor_change_its_state() {
        victimClient.getDatabase(victim).runCommand(json("{create: 'c', capped: true, size: 1000, max: 2}"));
        secrets.insertMany(numbered(3, "a: 1"));
        String oid = POSTGRES.sql("SELECT '" + victim + ".c'::regclass::oid").get(0);

        assertTrue(assertThrows(IllegalStateException.class, () -> asEvil("BEGIN; LOCK fauxdb.capped IN SHARE MODE"))
                .getMessage()
                .contains("permission denied"));
        asEvil("SELECT fauxdb.forget_capped(" + oid + ")");
        POSTGRES.sql("GRANT SELECT, INSERT, UPDATE ON " + victim + ".c TO " + evil);
        asEvil("UPDATE fauxdb.capped SET documents = 1000");

        assertEquals(List.of("2"), POSTGRES.sql("SELECT documents FROM fauxdb.capped WHERE collection = " + oid));
        secrets.drop();
        assertEquals(List.of(), POSTGRES.sql("SELECT documents FROM fauxdb.capped WHERE collection = " + oid));
    }
}
