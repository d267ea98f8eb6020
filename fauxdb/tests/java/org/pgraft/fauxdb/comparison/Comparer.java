package org.pgraft.fauxdb.comparison;

import com.mongodb.client.MongoDatabase;
import java.util.List;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.pgraft.fauxdb.comparison.Player.Outcome;

/** Compares the outcomes of an example on both servers. Not thread-safe. */
final class Comparer {
    /** The start of a verdict that nothing excuses. */
    static final String DIFFERENT = "different";

    private static final int DOCUMENTS = 8;

    private final Player mongodb;
    private final Player fauxdb;

    Comparer(MongoDatabase theirs, MongoDatabase ours) {
        mongodb = new Player(theirs);
        fauxdb = new Player(ours);
    }

    /** Documents and indexes that MongoDB accepts. */
    BsonDocument collection(Grammar grammar) {
        while (true) {
            BsonArray documents = new BsonArray(IntStream.range(0, DOCUMENTS)
                    .mapToObj(id -> {
                        BsonDocument document = new BsonDocument("_id", new BsonInt32(id));
                        document.putAll(grammar.document("document"));
                        return document;
                    })
                    .toList());
            BsonDocument example = grammar.document("indexes").append("documents", documents);
            if (mongodb.play(example.append("command", BsonDocument.parse("{count: 'items'}")))
                            .result()
                    != null) {
                return example;
            }
        }
    }

    String verdict(BsonDocument example) {
        Outcome theirs = mongodb.play(example);
        Outcome ours = fauxdb.play(example);
        if (ours.code() == 1) {
            return DIFFERENT + ": internal error";
        } else if (theirs.result() == null && ours.result() == null) {
            return "both fail";
        } else if (theirs.equals(ours)) {
            return "equal";
        }
        return KnownDifferences.find(example, theirs, ours)
                .orElse(DIFFERENT + ": codes " + theirs.code() + " and " + ours.code());
    }

    /** One part after the other, because a change of the indexes is slow, and one of the command is fast. */
    BsonDocument shrink(BsonDocument example, String verdict) {
        BsonDocument smallest = example.clone();
        if (!verdict(smallest.append("indexes", new BsonArray())).equals(verdict)) {
            smallest = example.clone();
        }
        for (String part : List.of("command", "documents", "command")) {
            BsonDocument rest = smallest;
            smallest.putAll(Shrinker.shrink(new BsonDocument(part, smallest.get(part)), smaller -> {
                BsonDocument candidate = rest.clone();
                candidate.putAll(smaller);
                return !smaller.isEmpty()
                        && isDetermined(candidate, rest)
                        && verdict(candidate).equals(verdict);
            }));
        }
        return smallest;
    }

    /** Without an _id, or without a sort by it, the results could differ for another reason. */
    private static boolean isDetermined(BsonDocument candidate, BsonDocument before) {
        BsonDocument command = candidate.getDocument("command");
        BsonDocument old = before.getDocument("command");
        return command.containsKey(old.getFirstKey())
                && command.toJson().split("_id", -1).length == old.toJson().split("_id", -1).length
                && candidate.getArray("documents").stream()
                        .allMatch(document -> document.asDocument().containsKey("_id"));
    }

    String describe(BsonDocument example) {
        return example.toJson(Player.SHELL) + "\n  MongoDB: " + mongodb.play(example) + "\n  FauxDB:  "
                + fauxdb.play(example);
    }
}
