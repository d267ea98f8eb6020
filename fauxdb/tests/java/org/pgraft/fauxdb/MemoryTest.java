package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.bson.BsonDocument;
import org.bson.BsonString;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.WithServer;

/** The heap can have 1 GB, but it does not grow for garbage. */
final class MemoryTest extends WithServer {
    /** The results are too large for the space of new objects. */
    @Test
    void when_large_results_are_read_again_and_again_then_garbage_does_not_fill_the_heap() {
        BsonString text = new BsonString("x".repeat(4_000_000));
        items.insertOne(new BsonDocument("text", text));
        long before = FAUXDB.residentMegabytes();
        long most = before;
        for (int i = 0; i < 150; i++) {
            assertEquals(text, items.find().first().get("text"));
            most = Math.max(most, FAUXDB.residentMegabytes());
        }
        assertTrue(most - before < 300, before + " MB became " + most);
    }
}
