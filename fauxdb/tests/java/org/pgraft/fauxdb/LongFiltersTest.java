package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.model.IndexOptions;
import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.WithServer;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Variables;

/** The cost of a filter for each document does not grow with the length of its lists. */
final class LongFiltersTest extends WithServer {
    private static final List<String> VALUES = List.of(
            "1", "2.5", "NumberLong(2)", "NumberDecimal('3')", "'a'", "'B'", "null", "true", "[1]", "{b: 1}", "NaN");

    private static String list(int length, IntFunction<String> element) {
        return IntStream.range(0, length).mapToObj(element).toList().toString();
    }

    private void fill(String... indexes) {
        items.insertMany(IntStream.range(0, 1000)
                .mapToObj(i -> json("{_id: %1$d, a: %1$d, b: 'v%1$d', list: [%1$d]}".formatted(i)))
                .toList());
        documents(indexes).forEach(items::createIndex);
    }

    private BsonDocument plan(String filter) {
        return database.runCommand(json("{explain: {find: 'items', filter: " + filter + "}}"), BsonDocument.class)
                .getDocument("queryPlanner")
                .getDocument("winningPlan");
    }

    private static int rowsFromPostgres(BsonDocument plan) {
        String top = plan.getArray("plan").get(0).asString().getValue();
        return Integer.parseInt(top.replaceAll(".*actual \\S+ rows=(\\d+).*", "$1"));
    }

    /** Every 20th document matches an alternative; the other alternatives match none. */
    private static String pairs(int count, String format) {
        return "{$or: " + list(count, i -> format.formatted(20 * i, 20 * i)) + "}";
    }

    @ParameterizedTest
    @ValueSource(strings = {"a: {$in: %s}", "a: {$nin: %s}", "list: {$in: %s}", "list: {$nin: %s}", "_id: {$nin: %s}"})
    void when_no_index_searches_a_long_list_then_postgres_does_not_walk_it_for_each_row(String condition) {
        fill();
        String filter = "{" + condition.formatted(list(2000, i -> "" + 2 * i)) + "}";
        assertEquals(500, items.countDocuments(json(filter)));
        String plan = plan(filter).get("plan").toString();
        assertFalse(plan.contains("= ANY") || plan.contains("&&"), plan);
    }

    @Test
    void when_many_conditions_exclude_values_of_a_field_then_they_are_one_list() {
        fill("{a: 1}");
        String filter = "{$and: " + list(300, i -> "{a: {$ne: " + i + "}}") + "}";
        assertEquals(700, items.countDocuments(json(filter)));
        String plan = plan(filter).get("plan").toString();
        assertFalse(plan.split("fauxdb.key|CASE", -1).length > 100, plan);
        assertEquals(700, rowsFromPostgres(plan(filter)));
    }

    @Test
    void when_an_index_searches_a_long_list_then_only_its_documents_are_examined() {
        fill("{a: 1}", "{list: 1}");
        for (String field : List.of("_id", "a", "list")) {
            BsonDocument plan = plan("{%s: {$in: %s}}".formatted(field, list(1001, i -> "" + (2 * i - 1002))));
            assertEquals(500, rowsFromPostgres(plan));
            assertEquals(500, plan.getNumber("docsExamined").intValue());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"{other: 1}", "{a: 1}", "{b: 1}", "{a: 1, b: 1}"})
    void when_a_disjunction_has_many_pairs_then_postgres_returns_only_documents_with_their_values(String index) {
        fill(index);
        for (int count : new int[] {200, 1200}) {
            BsonDocument plan = plan(pairs(count, "{a: %d, b: 'v%d'}"));
            assertEquals(50, rowsFromPostgres(plan));
            assertEquals(
                    index.contains("other") ? 1000 : 50,
                    plan.getNumber("docsExamined").intValue());
            assertTrue(plan.getString("sql").getValue().length() < 10_000);
        }
    }

    @Test
    void when_the_alternatives_have_different_fields_then_each_uses_its_index() {
        fill("{a: 1}", "{list: 1}");
        for (String format : List.of("{_id: %d, a: {$gte: %d}}", "{a: %d}, {list: %d, b: /v/}")) {
            assertTrue(plan(pairs(1200, format)).getNumber("docsExamined").intValue() <= 100, format);
        }
    }

    @Test
    void when_many_exclusions_precede_an_indexed_value_then_its_index_is_used() {
        fill("{a: 1}", "{b: 1}");
        String filter = "{$and: %s, b: 'v500'}".formatted(list(100, i -> "{a: {$ne: " + i + "}}"));
        assertEquals(1, rowsFromPostgres(plan(filter)));
    }

    @Test
    void when_two_long_lists_fit_one_index_then_it_is_not_searched_for_each_combination() {
        fill("{a: 1, b: 1}");
        String filter =
                "{a: {$in: %s}, b: {$in: %s}}".formatted(list(400, i -> "" + i), list(400, i -> "'v" + i + "'"));
        assertEquals(400, items.countDocuments(json(filter)));
        String sql = plan(filter).getString("sql").getValue();
        assertTrue(sql.contains("'a') COLLATE \"C\" = ANY") && !sql.contains("'b') COLLATE \"C\" = ANY"), sql);
    }

    /** A list for the field of a partial index is in the text. */
    @ParameterizedTest
    @ValueSource(strings = {"b: /^v99/", "list: {$gte: 990}"})
    void when_an_alternative_is_too_long_for_sql_then_the_next_one_still_finds_its_documents(String first) {
        fill("{b: 1}", "{list: 1}");
        items.createIndex(json("{other: 1}"), new IndexOptions().partialFilterExpression(json("{a: {$gt: 0}}")));
        String values = list(20_000, i -> "" + (995 + i));
        assertEquals(
                6,
                all(items.find(json("{$or: [{%s, a: {$in: %s}}, {_id: 7}]}".formatted(first, values))))
                        .size());
    }

    @Test
    void when_a_range_has_a_very_long_field_name_then_it_still_applies() {
        items.insertOne(json("{_id: 1}"));
        assertEquals(
                0,
                items.deleteMany(json("{%s: {$gt: 1, $lt: 5}}".formatted("x".repeat(60_000))))
                        .getDeletedCount());
    }

    @Test
    void when_a_disjunction_runs_in_memory_then_only_alternatives_with_the_values_of_the_document_are_tested() {
        AtomicInteger tests = new AtomicInteger();
        Filter counted = new Filter.Other(Path.ID, false, value -> tests.incrementAndGet() > 0);
        Filter filter = new Filter.Or(IntStream.range(0, 1200)
                .<Filter>mapToObj(i -> new Filter.And(List.of(
                        counted,
                        FilterParser.in(Path.of("few"), List.of(1)),
                        FilterParser.in(Path.of("a"), List.of(i)))))
                .toList());
        assertTrue(filter.matches(new Document("few", 1).append("a", List.of(-1, 1100.0))));
        assertEquals(1, tests.get());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void when_a_filter_is_long_then_it_finds_the_same_documents_as_its_parts(boolean indexed) {
        List<BsonDocument> stored =
                IntStream.range(0, 100).mapToObj(new Examples(5)::document).toList();
        items.insertMany(stored);
        if (indexed) {
            documents("{a: 1}", "{b: 1, c: 1}", "{'a.b': 1}").forEach(items::createIndex);
        }
        for (String format : List.of(
                "{a: %s}", "{'a.b': %s}", "{a: %s, b: {$in: [1, 'A', null]}}", "{b: %1$s}, {c: %1$s, a: {$gt: 0}}")) {
            // Without arrays and documents among the values, PostgreSQL can decide alone.
            for (int known : new int[] {8, VALUES.size()}) {
                String alternatives = list(30, i -> format.formatted(i < known ? VALUES.get(i) : "" + i));
                assertFindsSame(stored, alternatives, "{locale: 'simple'}");
                if (known == VALUES.size()) {
                    assertFindsSame(stored, alternatives, "{locale: 'en', strength: 2}");
                }
            }
        }
    }

    private void assertFindsSame(List<BsonDocument> stored, String alternatives, String collation) {
        Variables variables = Variables.at(Instant.EPOCH).with(Collation.parse(Examples.convert(json(collation))));
        List<Filter> parts = BsonArray.parse(alternatives).stream()
                .map(part -> FilterParser.parse(Examples.convert(part.asDocument()), variables))
                .toList();
        Map<Boolean, List<BsonDocument>> expected = stored.stream().collect(Collectors.partitioningBy(document -> {
            Document converted = Examples.convert(document);
            return parts.stream().anyMatch(part -> part.matches(converted));
        }));
        expected.forEach((matching, documents) -> {
            String command = "{find: 'items', sort: {_id: 1}, collation: %s, filter: {%s: %s}}"
                    .formatted(collation, matching ? "$or" : "$nor", alternatives);
            assertIterableEquals(
                    documents,
                    database.runCommand(json(command), BsonDocument.class)
                            .getDocument("cursor")
                            .getArray("firstBatch"),
                    command);
        });
    }
}
