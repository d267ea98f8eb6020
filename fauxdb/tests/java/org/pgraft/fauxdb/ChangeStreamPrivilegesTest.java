package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.MongoDatabase;
import java.util.List;
import org.bson.BsonDocument;
import org.bson.conversions.Bson;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A stream has all changes, or it fails. A role cannot use change streams to read more than it may, to forge events, or
 * to run code as the superuser.
 */
final class ChangeStreamPrivilegesTest extends WithChangeStreams {
    private final String role = "watcher_" + database.getName();

    /** WATCHER stands for the user who watches, and DB for the database. */
    private void sql(String statement) {
        POSTGRES.sql(statement.replace("WATCHER", role).replace("DB", database.getName()));
    }

    /** A user who may read {@link #items}. */
    private MongoClient addWatcher() {
        items.insertOne(json("{_id: 0}"));
        sql("CREATE ROLE WATCHER LOGIN PASSWORD 'secret' IN ROLE fauxdb_users; GRANT USAGE ON SCHEMA DB TO WATCHER;"
                + " GRANT SELECT ON DB.items TO WATCHER");
        return MongoClients.create(FAUXDB.uri().replace("//", "//" + role + ":secret@"));
    }

    @Test
    void when_a_user_may_not_read_all_that_a_stream_covers_then_it_does_not_open() {
        try (MongoClient watcher = addWatcher()) {
            MongoDatabase watched = watcher.getDatabase(database.getName());
            database.createCollection("secrets");
            assertEquals(13, code(() -> open(watched.getCollection("secrets").watch())));
            assertEquals(13, code(() -> open(watched.watch())));
            assertEquals(13, code(() -> open(watcher.watch())));
            sql("ALTER TABLE DB.items ENABLE ROW LEVEL SECURITY");
            assertEquals(13, code(() -> open(watched.getCollection("items").watch())));
            // Row security hides nothing from the owner.
            open(database.watch()).close();
            sql("ALTER TABLE DB.items FORCE ROW LEVEL SECURITY");
            assertEquals(13, code(() -> open(database.watch())));
        }
    }

    @Test
    void when_a_database_is_dropped_in_parts_then_a_reader_of_its_first_collection_sees_the_end() {
        try (MongoClient watcher = addWatcher()) {
            for (int number = 0; number < 16; number++) {
                database.createCollection("later" + number);
            }
            MongoCollection<?> watched = watcher.getDatabase(database.getName()).getCollection("items");
            BsonDocument token;
            try (MongoCursor<BsonDocument> stream = open(watched.watch())) {
                database.drop();
                assertEquals("drop items", summary(stream, 1));
                token = next(stream).getDocument("_id");
            }
            try (MongoCursor<BsonDocument> stream = open(watched.watch().startAfter(token))) {
                assertEquals("dropDatabase, invalidate", summary(stream, 2));
            }
        }
    }

    @Test
    void when_a_later_collection_has_no_grant_then_the_stream_fails_there_and_can_resume_after_the_grant() {
        try (MongoClient watcher = addWatcher();
                MongoCursor<BsonDocument> stream =
                        open(watcher.getDatabase(database.getName()).watch())) {
            items.insertOne(json("{_id: 1}"));
            database.getCollection("later", BsonDocument.class).insertOne(json("{_id: 2}"));
            items.insertOne(json("{_id: 3}"));
            BsonDocument token = next(stream).getDocument("_id");
            assertEquals(13, code(() -> next(stream)));

            sql("GRANT SELECT ON DB.later TO WATCHER");
            try (MongoCursor<BsonDocument> resumed =
                    open(watcher.getDatabase(database.getName()).watch().resumeAfter(token))) {
                assertEquals("insert 2, insert 3", summary(resumed, 2));
            }
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        13  | REVOKE SELECT ON DB.items FROM WATCHER
        13  | ALTER TABLE DB.items ENABLE ROW LEVEL SECURITY
        13  | CREATE ROLE WATCHER_stranger; ALTER TABLE DB.items OWNER TO WATCHER_stranger
        286 | DROP TABLE DB.items
        """)
    void when_a_change_has_become_unreadable_then_streams_fail(int expected, String statement) {
        try (MongoClient watcher = addWatcher();
                MongoCursor<BsonDocument> all =
                        open(watcher.getDatabase(database.getName()).watch());
                MongoCursor<BsonDocument> one = open(watcher.getDatabase(database.getName())
                        .getCollection("items")
                        .watch())) {
            sql("DELETE FROM DB.items; " + statement);
            assertEquals(expected, code(() -> next(all)));
            assertEquals(expected, code(() -> next(one)));
        }
    }

    @Test
    void when_collections_are_dropped_then_the_stream_has_only_what_the_role_could_read() {
        try (MongoClient watcher = addWatcher();
                MongoCursor<BsonDocument> stream =
                        open(watcher.getDatabase(database.getName()).watch())) {
            // The role can neither read the history in SQL, nor end the streams of others.
            assertThrows(IllegalStateException.class, () -> sql("SET ROLE WATCHER; SELECT FROM fauxdb.changes"));
            sql("SET ROLE WATCHER; SELECT fauxdb.record_removal('DB.items'), fauxdb.record_database_drop('DB')");
            items.insertOne(json("{_id: 1}"));
            items.drop();
            database.getCollection("secrets", BsonDocument.class).insertOne(json("{_id: 2}"));
            database.getCollection("secrets").drop();
            assertEquals("insert 1, drop items", summary(stream, 2));
            assertEquals(13, code(() -> next(stream)));
        }
    }

    @Test
    void when_a_stranger_grants_a_collection_to_all_then_only_a_reader_of_all_data_gets_its_changes() {
        try (MongoClient watcher = addWatcher()) {
            sql("GRANT pg_read_all_data TO WATCHER; ALTER ROLE WATCHER BYPASSRLS");
            Bson here = json("{$match: {'ns.db': '" + database.getName() + "'}}");
            try (MongoCursor<BsonDocument> own = open(database.watch());
                    MongoCursor<BsonDocument> cluster = open(watcher.watch(List.of(here)))) {
                sql("CREATE ROLE WATCHER_stranger; ALTER TABLE DB.items OWNER TO WATCHER_stranger;"
                        + " GRANT SELECT ON DB.items TO PUBLIC; DELETE FROM DB.items");
                assertEquals("delete 0", summary(cluster, 1));
                assertEquals(13, code(() -> next(own)));

                sql("ALTER ROLE WATCHER NOBYPASSRLS; ALTER TABLE DB.items ENABLE ROW LEVEL SECURITY;"
                        + " INSERT INTO DB.items VALUES ('{\"_id\": 1}')");
                assertEquals(13, code(() -> next(cluster)));
            } finally {
                sql("DROP TABLE DB.items");
            }
        }
    }

    @Test
    void when_the_trigger_for_changes_is_replaced_then_no_stream_opens_until_it_is_restored() {
        items.insertOne(json("{_id: 1}"));
        sql("CREATE OR REPLACE TRIGGER \"$changes\" BEFORE UPDATE ON DB.items FOR EACH ROW"
                + " EXECUTE FUNCTION suppress_redundant_updates_trigger()");
        assertEquals(280, code(() -> open(items.watch())));
        enable();
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            items.insertOne(json("{_id: 2}"));
            assertEquals("insert 2", summary(stream, 1));
        }
    }

    @Test
    void when_the_owner_changes_the_type_of_a_column_then_the_trigger_does_not_run_its_code() {
        items.insertOne(json("{_id: 1}"));
        POSTGRES.sql("""
            SET ROLE fauxdb;
            CREATE FUNCTION %1$s.trap() RETURNS boolean LANGUAGE plpgsql AS $$
                BEGIN IF current_user = 'postgres' THEN RAISE 'ran as the superuser'; END IF; RETURN true; END $$;
            CREATE TYPE %1$s.pair AS (a int);
            CREATE DOMAIN %1$s.checked AS %1$s.pair CHECK (%1$s.trap());
            ALTER TABLE %2$s RENAME bson TO old;
            ALTER TABLE %2$s ADD bson %1$s.checked\
            """.formatted(database.getName(), table));
        for (String command : List.of("DELETE FROM ", "TRUNCATE ")) {
            String message = assertThrows(
                            IllegalStateException.class, () -> POSTGRES.sql("SET ROLE fauxdb; " + command + table))
                    .getMessage();
            assertTrue(message.contains("wrong type"), message);
        }
    }

    @Test
    void when_a_type_is_in_the_temporary_schema_then_it_does_not_run_as_the_superuser() {
        items.insertOne(json("{_id: 1}"));
        POSTGRES.sql("""
            SET ROLE fauxdb;
            CREATE FUNCTION pg_temp.trap() RETURNS boolean LANGUAGE sql AS $$ SELECT current_user <> 'postgres' $$;
            CREATE DOMAIN pg_temp.bytea AS pg_catalog.bytea CHECK (pg_temp.trap());
            SELECT fauxdb.project('\\x0500000000', '{_id}', true);
            DELETE FROM\s\
            """ + table);
    }

    @Test
    void when_a_table_claims_the_name_of_another_collection_then_it_cannot_forge_events() {
        items.insertOne(json("{_id: 1}"));
        try (MongoCursor<BsonDocument> stream = open(items.watch())) {
            String forged = database.getName() + ".\"$"
                    + POSTGRES.sql("SELECT left(encode(sha256('items'), 'hex'), 16)")
                            .get(0) + "\"";
            POSTGRES.sql("SET ROLE fauxdb; CREATE TABLE " + forged + " (doc jsonb, bson bytea); COMMENT ON TABLE "
                    + forged + " IS 'fauxdb {\"name\": \"items\"}';" + " SELECT fauxdb.start_recording('" + forged
                    + "'); INSERT INTO " + forged + " VALUES ('{\"_id\": 2}')");
            items.insertOne(json("{_id: 3}"));
            assertEquals("insert 3", summary(stream, 1));
        }
    }
}
