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
import org.junit.jupiter.api.Test;

/** A role cannot use change streams to read more than it may, to forge events, or to run code as the superuser. */
final class ChangeStreamPrivilegesTest extends WithChangeStreams {
    @Test
    void when_a_user_watches_then_the_stream_has_only_what_the_role_may_read_even_after_a_drop() {
        items.insertOne(json("{_id: 0}"));
        MongoCollection<BsonDocument> secrets = database.getCollection("secrets", BsonDocument.class);
        secrets.insertOne(json("{_id: 0}"));
        POSTGRES.sql(
                "CREATE ROLE watcher LOGIN PASSWORD 'secret'; GRANT fauxdb_users TO watcher; GRANT USAGE ON SCHEMA "
                        + database.getName() + " TO watcher;" + " GRANT SELECT ON " + table + " TO watcher");
        try (MongoClient watcher = MongoClients.create(FAUXDB.uri().replace("//", "//watcher:secret@"))) {
            MongoDatabase watched = watcher.getDatabase(database.getName());
            assertEquals(13, code(() -> open(watched.getCollection("secrets").watch())));
            POSTGRES.sql("ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY");
            assertEquals(13, code(() -> open(watched.getCollection("items").watch())));
            POSTGRES.sql("ALTER TABLE " + table + " DISABLE ROW LEVEL SECURITY");

            try (MongoCursor<BsonDocument> stream = open(watcher.watch())) {
                secrets.insertOne(json("{_id: 1}"));
                items.insertOne(json("{_id: 2}"));
                assertEquals("insert 2", summary(stream, 1));
                // The role can neither read the history in SQL, nor end the streams of others.
                assertThrows(
                        IllegalStateException.class,
                        () -> POSTGRES.sql("SET ROLE watcher; SELECT FROM fauxdb.changes"));
                POSTGRES.sql("SET ROLE watcher; SELECT fauxdb.record_removal('" + table
                        + "'), fauxdb.record_database_drop('" + database.getName() + "')");
                secrets.insertOne(json("{_id: 3}"));
                items.insertOne(json("{_id: 4}"));
                secrets.drop();
                items.drop();
                assertEquals("insert 4, drop items", summary(stream, 2));
            }
        }
    }

    @Test
    void when_a_database_is_dropped_in_parts_then_a_reader_of_its_first_collection_sees_the_end() {
        items.insertOne(json("{_id: 0}"));
        for (int number = 0; number < 16; number++) {
            database.createCollection("later" + number);
        }
        POSTGRES.sql("CREATE ROLE early LOGIN PASSWORD 'secret' IN ROLE fauxdb_users; GRANT USAGE ON SCHEMA "
                + database.getName() + " TO early; GRANT SELECT ON " + table + " TO early");
        try (MongoClient reader = MongoClients.create(FAUXDB.uri().replace("//", "//early:secret@"));
                MongoCursor<BsonDocument> stream =
                        open(reader.getDatabase(database.getName()).watch())) {
            database.drop();
            assertEquals("drop items, dropDatabase, invalidate", summary(stream, 3));
        }
    }

    @Test
    void when_a_stranger_grants_a_collection_to_all_then_its_changes_are_not_in_the_streams_of_others() {
        items.insertOne(json("{_id: 0}"));
        database.getCollection("bait", BsonDocument.class).insertOne(json("{_id: 0}"));
        POSTGRES.sql(
                "CREATE ROLE stranger; ALTER TABLE %1$s.bait OWNER TO stranger; GRANT SELECT ON %1$s.bait TO PUBLIC"
                        .formatted(database.getName()));
        try (MongoCursor<BsonDocument> stream = open(database.watch())) {
            POSTGRES.sql("DELETE FROM " + database.getName() + ".bait");
            items.insertOne(json("{_id: 1}"));
            assertEquals("insert 1", summary(stream, 1));
        } finally {
            POSTGRES.sql("DROP TABLE " + database.getName() + ".bait");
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
