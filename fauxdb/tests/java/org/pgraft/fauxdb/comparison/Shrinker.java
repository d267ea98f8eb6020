package org.pgraft.fauxdb.comparison;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonValue;

/** Reduces a document that shows a fault, until no part of it can be removed. */
final class Shrinker {
    private Shrinker() {}

    static BsonDocument shrink(BsonDocument example, Predicate<BsonDocument> fails) {
        BsonDocument smallest = example;
        // After a success, the earlier candidates would mostly fail again. They get their turn in the next pass.
        for (boolean progress = true; progress; ) {
            progress = false;
            List<BsonValue> candidates = smaller(smallest).toList();
            for (int i = 0; i < candidates.size(); i++) {
                while (i < candidates.size()
                        && candidates.get(i) instanceof BsonDocument candidate
                        && fails.test(candidate)) {
                    smallest = candidate;
                    candidates = smaller(smallest).toList();
                    progress = true;
                }
            }
        }
        return smallest;
    }

    /** The value without one of its parts, or with an operator replaced by one of its operands. */
    private static Stream<BsonValue> smaller(BsonValue value) {
        if (value instanceof BsonDocument document) {
            return document.keySet().stream()
                    .flatMap(name -> Stream.concat(
                            Stream.of(with(document, name, null)),
                            replacements(document.get(name)).map(part -> with(document, name, part))));
        } else if (value instanceof BsonArray array) {
            Stream<BsonValue> removed = IntStream.range(0, array.size()).mapToObj(i -> with(array, i, null));
            return Stream.concat(
                    removed,
                    IntStream.range(0, array.size())
                            .boxed()
                            .flatMap(i -> replacements(array.get(i)).map(part -> with(array, i, part))));
        }
        return Stream.empty();
    }

    private static Stream<BsonValue> replacements(BsonValue value) {
        Stream<BsonValue> operands = value instanceof BsonDocument call
                        && call.size() == 1
                        && call.getFirstKey().startsWith("$")
                        && call.get(call.getFirstKey()) instanceof BsonArray array
                ? array.stream()
                : Stream.empty();
        return Stream.concat(operands, smaller(value));
    }

    /** @param part null to remove it */
    private static BsonValue with(BsonDocument document, String name, BsonValue part) {
        BsonDocument copy = new BsonDocument();
        copy.putAll(document);
        copy.compute(name, (key, old) -> part);
        return copy;
    }

    private static BsonValue with(BsonArray array, int position, BsonValue part) {
        List<BsonValue> copy = new ArrayList<>(array);
        if (part == null) {
            copy.remove(position);
        } else {
            copy.set(position, part);
        }
        return new BsonArray(copy);
    }
}
