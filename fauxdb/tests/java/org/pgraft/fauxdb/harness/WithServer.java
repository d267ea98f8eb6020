package org.pgraft.fauxdb.harness;

import static org.junit.jupiter.api.Assertions.assertThrows;

import com.mongodb.MongoException;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.MongoIterable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.junit.jupiter.api.function.Executable;

/** Gives each test an empty database on servers that all test classes share. */
public abstract class WithServer {
    protected static final TestPostgres POSTGRES = new TestPostgres("-c fsync=off");
    protected static final int METRICS_PORT = Programs.freePort();
    protected static final TestFauxdb FAUXDB = new TestFauxdb(
            POSTGRES,
            "test_commands=on",
            "ttl_interval_seconds=1",
            "stage_memory_mb=8",
            "max_postgres_connections=8",
            "metrics_port=" + METRICS_PORT);
    protected static final MongoClient CLIENT = FAUXDB.connect();
    private static final AtomicInteger DATABASES = new AtomicInteger();

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            FAUXDB.close();
            POSTGRES.close();
        }));
    }

    protected final MongoDatabase database = CLIENT.getDatabase("test" + DATABASES.incrementAndGet());
    protected final MongoCollection<BsonDocument> items = database.getCollection("items", BsonDocument.class);
    /** The name of {@link #items} in SQL. */
    protected final String table = database.getName() + ".items";

    protected WithServer() {}

    protected static BsonDocument json(String text) {
        return BsonDocument.parse(text);
    }

    protected static List<BsonDocument> documents(String... texts) {
        return Arrays.stream(texts).map(BsonDocument::parse).toList();
    }

    protected static List<BsonDocument> pipeline(String stages) {
        return BsonArray.parse("[" + stages + "]").stream()
                .map(stage -> stage.asDocument())
                .toList();
    }

    /** Documents with the _id 0, 1, 2 and so on, and with the same other fields. */
    protected static List<BsonDocument> numbered(int count, String fields) {
        return IntStream.range(0, count)
                .mapToObj(id -> json("{_id: " + id + ", " + fields + "}"))
                .toList();
    }

    /** The code of the error with which a call must fail. */
    protected static int code(Executable call) {
        return assertThrows(MongoException.class, call).getCode();
    }

    protected static <T> List<T> all(MongoIterable<T> result) {
        return result.into(new ArrayList<>());
    }
}
