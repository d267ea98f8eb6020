package org.pgraft.fauxdb.comparison;

import com.mongodb.MongoCommandException;
import com.mongodb.client.MongoDatabase;
import java.util.Comparator;
import java.util.List;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonDouble;
import org.bson.BsonInt32;
import org.bson.BsonString;
import org.bson.BsonValue;
import org.bson.json.JsonMode;
import org.bson.json.JsonWriterSettings;

/**
 * Runs examples on one server. An example has the fields "indexes", "documents" and "command". The collection "items"
 * is only filled again if that is necessary.
 */
final class Player {
    static final JsonWriterSettings SHELL =
            JsonWriterSettings.builder().outputMode(JsonMode.SHELL).build();

    /**
     * @param result without what may differ; null after an error
     * @param code that of the error
     */
    record Outcome(String result, int code, String message) {
        @Override
        public String toString() {
            return result != null ? result : "error " + code + ": " + message;
        }
    }

    private final MongoDatabase database;
    private BsonValue indexes;
    private BsonValue documents;

    Player(MongoDatabase database) {
        this.database = database;
    }

    Outcome play(BsonDocument example) {
        try {
            prepare(example.getArray("indexes"), example.getArray("documents"));
            BsonDocument command = example.getDocument("command");
            return new Outcome(result(command).toJson(SHELL), 0, "");
        } catch (MongoCommandException e) {
            return new Outcome(null, e.getCode(), e.getErrorMessage());
        }
    }

    private BsonDocument run(BsonDocument command) {
        // By default, MongoDB would wait for its disk.
        boolean reads = List.of("find", "aggregate", "count", "distinct").contains(command.getFirstKey());
        BsonDocument reply = database.runCommand(
                reads ? command : command.clone().append("writeConcern", BsonDocument.parse("{w: 1}")),
                BsonDocument.class);
        if (reply.get("writeErrors") instanceof BsonArray errors) {
            throw new MongoCommandException(errors.get(0).asDocument(), null);
        }
        return reply;
    }

    private static BsonDocument on(String command) {
        return new BsonDocument(command, new BsonString("items"));
    }

    private void prepare(BsonArray wantedIndexes, BsonArray wantedDocuments) {
        if (!wantedIndexes.equals(indexes)) {
            indexes = null;
            documents = null;
            database.getCollection("items").drop();
            database.createCollection("items");
            for (BsonValue index : wantedIndexes) {
                BsonDocument named = index.asDocument().clone();
                named.put("name", new BsonString("i" + wantedIndexes.indexOf(index)));
                run(on("createIndexes").append("indexes", new BsonArray(List.of(named))));
            }
            indexes = wantedIndexes;
        }
        if (!wantedDocuments.equals(documents)) {
            documents = null;
            run(BsonDocument.parse("{delete: 'items', deletes: [{q: {}, limit: 0}]}"));
            if (!wantedDocuments.isEmpty()) {
                run(on("insert").append("documents", wantedDocuments));
            }
            documents = wantedDocuments;
        }
    }

    private BsonDocument result(BsonDocument command) {
        switch (command.getFirstKey()) {
            case "find", "aggregate" -> {
                BsonArray found = run(command).getDocument("cursor").getArray("firstBatch");
                return new BsonDocument("found", command.containsKey("sort") ? found : sorted(found));
            }
            case "distinct" -> {
                // It is not defined which of 1 and 1.0 remains.
                BsonArray values = run(command).getArray("values");
                return new BsonDocument("values", sorted(withDoubles(values).asArray()));
            }
            case "count" -> {
                return new BsonDocument(
                        "n", new BsonInt32(run(command).getNumber("n").intValue()));
            }
            default -> {
                BsonValue before = documents;
                documents = null;
                BsonDocument reply = run(command);
                reply.keySet().retainAll(List.of("n", "nModified", "upserted", "lastErrorObject", "value"));
                BsonArray stored = run(on("find").append("sort", BsonDocument.parse("{_id: 1}")))
                        .getDocument("cursor")
                        .getArray("firstBatch");
                // Equal documents can have their fields in another order.
                documents = stored.toString().equals(before.toString()) ? before : null;
                BsonDocument result = new BsonDocument("stored", stored);
                reply.keySet().stream().sorted().forEach(name -> result.put(name, reply.get(name)));
                return result;
            }
        }
    }

    private static BsonArray sorted(BsonArray values) {
        return new BsonArray(values.stream()
                .sorted(Comparator.comparing(value -> new BsonDocument("", value).toJson()))
                .toList());
    }

    private static BsonValue withDoubles(BsonValue value) {
        if (value instanceof BsonArray array) {
            return new BsonArray(array.stream().map(Player::withDoubles).toList());
        } else if (value instanceof BsonDocument document) {
            BsonDocument copy = new BsonDocument();
            document.forEach((name, field) -> copy.put(name, withDoubles(field)));
            return copy;
        }
        return value.isNumber() ? new BsonDouble(value.asNumber().doubleValue() + 0.0) : value;
    }
}
