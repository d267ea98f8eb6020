package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.client.ChangeStreamIterable;
import com.mongodb.client.MongoCursor;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bson.BsonDocument;
import org.bson.BsonString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Enables change streams during the tests of a class, and reads their events. */
abstract class WithChangeStreams extends WithServer {
    @BeforeEach
    void enable() {
        POSTGRES.sql("SELECT fauxdb.enable_change_streams()");
    }

    @AfterAll
    static void disable() {
        POSTGRES.sql("SELECT fauxdb.disable_change_streams()");
    }

    static MongoCursor<BsonDocument> open(ChangeStreamIterable<?> stream) {
        return stream.withDocumentClass(BsonDocument.class).cursor();
    }

    static BsonDocument next(MongoCursor<BsonDocument> stream) {
        BsonDocument[] event = new BsonDocument[1];
        Programs.await("the stream has an event", () -> (event[0] = stream.tryNext()) != null);
        return event[0];
    }

    /** The next event has these fields, in addition to its token, its time and its namespace. */
    static void assertNext(String expected, MongoCursor<BsonDocument> stream) {
        BsonDocument event = next(stream).clone();
        List.of("_id", "clusterTime", "ns").forEach(event::remove);
        assertEquals(json(expected), event);
    }

    /** The next events, each as its operation and the _id of its document or the name of its collection. */
    static String summary(MongoCursor<BsonDocument> stream, int count) {
        return Stream.generate(() -> next(stream))
                .limit(count)
                .map(event -> (event.getString("operationType").getValue() + " "
                                + (event.containsKey("documentKey")
                                        ? event.getDocument("documentKey")
                                                .getNumber("_id")
                                                .intValue()
                                        : event.getDocument("ns", new BsonDocument())
                                                .getString("coll", new BsonString(""))
                                                .getValue()))
                        .strip())
                .collect(Collectors.joining(", "));
    }
}
