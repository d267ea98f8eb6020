package org.pgraft.fauxdb;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import java.io.IOException;
import java.net.Socket;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.Wire;
import org.pgraft.fauxdb.harness.WithUsers;

/** Starts commands that do not end by themselves, each on its own connection. */
abstract class WithSlowCommands extends WithUsers {
    /** The instance has so many connections to PostgreSQL, and so many threads that wait for one. */
    static final int CONNECTIONS = 8;

    private static final int INSTANCE_METRICS = Programs.freePort();

    /** The tests count its connections, so cursors and transactions of other classes must not hold any. */
    static final TestFauxdb INSTANCE =
            new TestFauxdb(POSTGRES, "max_postgres_connections=" + CONNECTIONS, "metrics_port=" + INSTANCE_METRICS);

    private static final MongoClient INSTANCE_CLIENT = INSTANCE.connect();

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(INSTANCE::close));
    }

    /** An expression that computes for hours. */
    static final String ENDLESS = "{$reduce: {input: {$range: [0, 1000000]}, initialValue: 0,"
            + " in: {$reduce: {input: {$range: [0, 100000]}, initialValue: 0, in: 1}}}}";

    static final String SLOW_PIPELINE =
            "{aggregate: 'items', pipeline: [{$project: {x: " + ENDLESS + "}}], cursor: {}}";

    /** PostgreSQL waits in this query; see {@link #closeGate}. */
    static final String SLOW_FIND = "{find: 'items'}";

    /** The fields of a command in a transaction. */
    final String transaction = "lsid: {id: '" + database.getName() + "'}, txnNumber: NumberLong(1), autocommit: false";

    final MongoDatabase admin = INSTANCE_CLIENT.getDatabase("admin");
    final MongoCollection<BsonDocument> itemsOnInstance =
            INSTANCE_CLIENT.getDatabase(database.getName()).getCollection("items", BsonDocument.class);

    private final List<Socket> sockets = new ArrayList<>();
    private final String gate = database.getName() + ".gate";

    @BeforeEach
    void createGate() {
        items.insertOne(json("{_id: 'first'}"));
        // All snapshots see the change of a sequence.
        POSTGRES.sql("""
                CREATE SEQUENCE GATE;
                GRANT SELECT ON GATE TO PUBLIC;
                CREATE FUNCTION GATE() RETURNS boolean LANGUAGE plpgsql AS $$
                BEGIN
                  WHILE (SELECT NOT is_called FROM GATE) LOOP
                    PERFORM pg_sleep(0.02);
                  END LOOP;
                  RETURN true;
                END $$
                """.replace("GATE", gate));
    }

    /** Adds a document for which each statement that reads it waits, until {@link #openGate}. */
    void closeGate(int id) {
        items.insertOne(json("{_id: " + id + ", slow: true}"));
        POSTGRES.sql("ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"
                + " CREATE POLICY slow ON " + table + " USING (doc -> 'slow' IS NULL OR " + gate + "())");
    }

    /** Makes each commit of an insert wait, until {@link #openGate}. */
    void closeGateForCommits() {
        POSTGRES.sql("CREATE FUNCTION " + gate + "_trigger() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM "
                + gate + "(); RETURN NULL; END $$; CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON " + table
                + " INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION " + gate + "_trigger();"
                + " ALTER TABLE " + table + " ENABLE ALWAYS TRIGGER slow");
    }

    void openGate() {
        POSTGRES.sql("SELECT nextval('" + gate + "')");
    }

    /** Waits until exactly so many statements wait at the gate. */
    static void awaitAtGate(int statements) {
        String sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
        Programs.await(
                statements + " statements wait", () -> POSTGRES.sql(sleeping).size() == statements);
    }

    static void awaitMetric(String name, int value) {
        Programs.await(name + " is " + value, () -> TestFauxdb.metric(INSTANCE_METRICS, "fauxdb_" + name) == value);
    }

    /** Locks a table in the open transaction of the result. */
    static Connection lock(String name) throws SQLException {
        return POSTGRES.begin("LOCK " + name);
    }

    /** The same for the document that each test has. */
    Connection lockFirstDocument() throws SQLException {
        return POSTGRES.begin("SELECT FROM " + table + " WHERE doc ->> '_id' = 'first' FOR UPDATE");
    }

    Socket start(String command) throws IOException {
        Socket socket = Wire.connect(INSTANCE);
        sockets.add(socket);
        socket.getOutputStream().write(Wire.message(database.getName(), json(command)));
        return socket;
    }

    BsonDocument run(String command) throws IOException {
        return Wire.reply(start(command));
    }

    /** The getMore for the cursor of a reply. */
    static String getMore(BsonDocument reply, String options) {
        BsonDocument cursor = reply.getDocument("cursor");
        return "{getMore: NumberLong('" + cursor.getInt64("id").getValue() + "'), collection: '"
                + cursor.getString("ns").getValue().split("\\.")[1] + "'" + options + "}";
    }

    /** The code of the error that a command gets; 0 if it succeeds. */
    static int outcome(Socket socket) throws IOException {
        BsonDocument reply = Wire.reply(socket);
        return reply.containsKey("code") ? reply.getInt32("code").getValue() : 0;
    }

    static List<BsonDocument> operations(MongoDatabase admin, String filter) {
        return admin.runCommand(json("{currentOp: 1, " + filter + "}"), BsonDocument.class).getArray("inprog").stream()
                .map(operation -> operation.asDocument())
                .toList();
    }

    /** Waits until currentOp shows so many operations on the database of this test that match a filter. */
    List<BsonDocument> awaitOperations(int count, String filter) {
        List<BsonDocument> found = new ArrayList<>();
        Programs.await(count + " operations match " + filter, () -> {
            found.clear();
            found.addAll(operations(admin, "ns: /^" + database.getName() + "\\./, $and: [" + filter + "]"));
            return found.size() == count;
        });
        return found;
    }

    static void kill(MongoDatabase admin, BsonDocument operation) {
        admin.runCommand(json("{killOp: 1}").append("op", operation.get("opid")));
    }

    /** Kills the one operation that matches a filter, as soon as it exists. */
    void kill(String filter) {
        kill(admin, awaitOperations(1, filter).get(0));
    }

    void disconnectAll() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    @AfterEach
    void endCommands() throws IOException {
        disconnectAll();
        openGate();
    }
}
