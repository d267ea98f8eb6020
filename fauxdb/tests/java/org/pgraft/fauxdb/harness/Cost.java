package org.pgraft.fauxdb.harness;

import com.mongodb.client.ClientSession;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;
import org.bson.BsonDocument;
import org.bson.BsonInt32;

/**
 * The work of PostgreSQL for all statements of a command. Unlike a time, it does not depend on the machine.
 *
 * @param results the documents in the first batch, or the number that the command reports
 * @param rows those that scans have read from tables
 * @param buffers the accesses to pages of tables and indexes
 * @param calls of the functions that compute a key
 * @param searches in the indexes for arrays
 */
public record Cost(long results, long rows, long buffers, long calls, long searches) {
    /** A session knows its own counters at once, and a trigger can read them there. */
    private static final String METER = """
        CREATE FUNCTION %1$s.read_counters() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
        BEGIN
            SET LOCAL track_functions = pl;
            SELECT NULL, NEW.doc || jsonb_build_object(
                       'rows', sum(pg_stat_get_xact_tuples_fetched(oid)
                                   + CASE relkind WHEN 'r' THEN pg_stat_get_xact_tuples_returned(oid) ELSE 0 END),
                       'buffers', sum(pg_stat_get_xact_blocks_fetched(oid)),
                       'searches', sum(pg_stat_get_xact_numscans(oid)) FILTER (WHERE relname ~ '[$]values'),
                       'calls', coalesce(pg_stat_get_xact_function_calls('fauxdb.key'::regproc), 0)
                                + coalesce(pg_stat_get_xact_function_calls('fauxdb.element_key'::regproc), 0))
              INTO NEW.bson, NEW.doc
              FROM pg_class WHERE relnamespace = TG_TABLE_SCHEMA::regnamespace AND NOT starts_with(relname, 'meter');
            RETURN NEW;
        END
        $$;
        CREATE TRIGGER read_counters BEFORE INSERT ON %1$s.meter FOR EACH ROW EXECUTE FUNCTION %1$s.read_counters();
        ALTER TABLE %1$s.meter ENABLE ALWAYS TRIGGER read_counters
        """;

    /** Prepares a database for {@link #of}. */
    public static void createMeter(TestPostgres postgres, MongoDatabase database) {
        database.createCollection("meter");
        postgres.sql(METER.formatted(database.getName()));
    }

    /** Runs a command in a transaction, which keeps it in one session, and rolls it back. */
    public static Cost of(MongoClient client, MongoDatabase database, BsonDocument command) {
        MongoCollection<BsonDocument> meter = database.getCollection("meter", BsonDocument.class);
        try (ClientSession session = client.startSession()) {
            session.startTransaction();
            meter.insertOne(session, new BsonDocument("_id", new BsonInt32(0)));
            BsonDocument reply = database.runCommand(session, command, BsonDocument.class);
            meter.insertOne(session, new BsonDocument("_id", new BsonInt32(1)));
            List<BsonDocument> readings = meter.find(session).into(new ArrayList<>());
            ToLongFunction<String> used =
                    name -> readings.get(1).getNumber(name).longValue()
                            - readings.get(0).getNumber(name).longValue();
            return new Cost(
                    results(reply),
                    used.applyAsLong("rows"),
                    used.applyAsLong("buffers"),
                    used.applyAsLong("calls"),
                    used.applyAsLong("searches"));
        }
    }

    private static long results(BsonDocument reply) {
        if (reply.containsKey("cursor")) {
            return reply.getDocument("cursor").getArray("firstBatch").size();
        }
        return reply.containsKey("values")
                ? reply.getArray("values").size()
                : reply.getDocument("lastErrorObject", reply).getNumber("n").longValue();
    }

    /** Versions of PostgreSQL differ a little. A lost index, or a sort of all matches, costs many times more. */
    public boolean isWithin(Cost recorded) {
        return results == recorded.results
                && rows <= 2 * recorded.rows + 20
                && buffers <= 2 * recorded.buffers + 50
                && calls <= 2 * recorded.calls + 50
                && searches <= 3 * recorded.searches;
    }
}
