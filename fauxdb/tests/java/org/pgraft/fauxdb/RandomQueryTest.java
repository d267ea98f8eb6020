package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.fauxdb.harness.Examples.convert;

import de.bwaldvogel.mongo.backend.DefaultQueryMatcher;
import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.WithServer;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Keys;

/** Random filters and sorts give the same result in SQL as in memory, with and without indexes. */
final class RandomQueryTest extends WithServer {
    private final long seed = Long.getLong("seed", 1);
    private final Examples examples = new Examples(seed);

    private List<Object> found(BsonDocument filter, BsonDocument sort, int skip, int limit) {
        return all(items.find(filter).sort(sort).skip(skip).limit(limit).map(document ->
                (Object) document.getInt32("_id").getValue()));
    }

    private static List<Object> expected(List<Document> documents, Predicate<Document> filter, BsonDocument sort) {
        return documents.stream()
                .filter(filter)
                .sorted(Sort.parse(convert(sort)))
                .map(document -> document.get("_id"))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void when_filters_are_random_then_they_find_the_same_documents_in_sql_as_in_memory(boolean indexed) {
        List<BsonDocument> stored =
                IntStream.range(0, 120).mapToObj(examples::document).toList();
        items.insertMany(stored);
        if (indexed) {
            documents("{a: 1}", "{b: -1, c: 1}", "{'a.b': 1}").forEach(items::createIndex);
        }
        List<Document> documents = stored.stream().map(Examples::convert).toList();
        int selective = 0;
        for (int i = 0; i < 250; i++) {
            BsonDocument filter = examples.filter();
            BsonDocument sort = i % 2 == 0 ? json("{_id: 1}") : examples.sort();
            List<Object> expected = expected(
                    documents, FilterParser.parse(convert(filter), Variables.at(Instant.EPOCH))::matches, sort);
            String what = "seed " + seed + ", filter " + filter.toJson() + ", sort " + sort;
            assertIterableEquals(expected, found(filter, sort, 0, 0), what);
            if (i % 4 < 2) {
                assertEquals(expected.stream().skip(2).limit(5).toList(), found(filter, sort, 2, 5), what);
            } else {
                assertEquals(expected.size(), items.countDocuments(filter), what);
            }
            selective += !expected.isEmpty() && expected.size() < stored.size() ? 1 : 0;
        }
        assertTrue(selective > 100, "most filters should match some of the documents, but only " + selective + " did");
    }

    /** Without a sort, alternatives have their own branches, and a page can come from a look at the first rows. */
    @Test
    void when_random_filters_have_no_sort_then_each_match_comes_once_and_pages_fit() {
        List<BsonDocument> stored =
                IntStream.range(0, 120).mapToObj(examples::document).toList();
        items.insertMany(stored);
        documents("{a: 1}", "{b: -1, c: 1}", "{'a.b': 1}", "{'b.a': 1}").forEach(items::createIndex);
        List<Document> documents = stored.stream().map(Examples::convert).toList();
        BsonDocument none = new BsonDocument();
        for (int i = 0; i < 120; i++) {
            BsonDocument filter = i % 2 == 0
                    ? examples.filter()
                    : new BsonDocument("$or", new BsonArray(List.of(examples.filter(), examples.filter())));
            String what = "seed " + seed + ", filter " + filter.toJson();
            List<Object> whole = found(filter, none, 0, 0);
            assertEquals(
                    expected(
                            documents, FilterParser.parse(convert(filter), Variables.at(Instant.EPOCH))::matches, none),
                    whole.stream().sorted().toList(),
                    what);
            int skip = i % 3 / 2;
            int limit = 1 + i % 3;
            assertEquals(whole.stream().skip(skip).limit(limit).toList(), found(filter, none, skip, limit), what);
        }
    }

    /** Beyond these documents and operators, the library differs from MongoDB; see ComparisonTest. */
    @Test
    void when_filters_have_plain_values_then_they_find_the_same_documents_as_mongo_java_server() {
        List<String> values = List.of(
                "0", "1", "2.5", "-3", "NumberLong(1)", "'a'", "'b'", "true", "ISODate('2020-01-01T00:00:00Z')");
        List<BsonDocument> stored = IntStream.range(0, values.size())
                .mapToObj(i -> json("{_id: " + i + ", a: {b: " + values.get(i) + "}}"))
                .toList();
        items.insertMany(stored);
        for (String value : values) {
            for (String condition : List.of(
                    "$eq: %s",
                    "$ne: %s",
                    "$gt: %s",
                    "$gte: %s",
                    "$lt: %s",
                    "$lte: %s",
                    "$in: [%s, 0]",
                    "$nin: [%s, 0]",
                    "$not: {$gt: %s}")) {
                BsonDocument filter = json("{'a.b': {" + condition.formatted(value) + "}}");
                assertEquals(
                        expected(
                                stored.stream().map(Examples::convert).toList(),
                                document -> new DefaultQueryMatcher().matches(document, convert(filter)),
                                json("{_id: 1}")),
                        found(filter, json("{_id: 1}"), 0, 0),
                        filter.toJson());
            }
        }
    }

    @Test
    void when_java_and_sql_compute_the_key_of_a_value_then_both_are_equal() {
        List<BsonDocument> stored =
                IntStream.range(0, 500).mapToObj(examples::document).toList();
        items.insertMany(stored);
        assertIterableEquals(
                stored.stream()
                        .map(document -> Keys.of(convert(document).get("a")))
                        .toList(),
                POSTGRES.sql("SELECT fauxdb.key(doc->'a', true) AS found FROM " + table + " ORDER BY key"));
        assertIterableEquals(
                stored.stream().map(document -> Keys.of(convert(document))).toList(),
                POSTGRES.sql("SELECT doc FROM " + table + " ORDER BY key").stream()
                        .map(text -> Keys.of(Json.read(text)))
                        .toList());
    }
}
