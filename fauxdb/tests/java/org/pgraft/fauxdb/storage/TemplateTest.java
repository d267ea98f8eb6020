package org.pgraft.fauxdb.storage;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;

/** A statement from a template is exactly the one that its query would get without it. */
class TemplateTest {
    private static final Pattern HOLE = Pattern.compile("[?]");
    private static final List<String> VALUES =
            List.of("""
        0|1|1|-2.5|1e300|NaN|Infinity|NumberDecimal('2.50')|100032|899968|null|undefined|true|false|''|'a'|'a'|'100032'\
        |'\\u0000'|'%s'|new Date(5)|new Date(999999999999999)|ObjectId('ff0000000000000000000000')|BinData(0, 'AQ==')\
        |UUID('00112233-4455-6677-8899-aabbccddeeff')|Timestamp(1, 2)|MinKey|[1]|{x: 1}\
        """.formatted("x".repeat(300)).split("[|]"));

    private final Definition collection = collection();
    private final RecentQueries recent = new RecentQueries(Duration.ofHours(1));

    private static Document document(String json) {
        return Examples.convert(BsonDocument.parse(json));
    }

    private static Definition collection() {
        Map<String, Index> parts = new LinkedHashMap<>();
        for (String index : List.of(
                "name: 'a', key: {a: 1, b: -1}",
                "name: 'c', key: {'c.d': 1}",
                "name: 'p', key: {p: 1}, partialFilterExpression: {q: {$gt: 0}}")) {
            parts.put(Index.ARRAY_PART + parts.size(), Index.parse(document("{" + index + "}")));
        }
        return new Definition(new Namespace("shop", "items"), new Document(), parts, false);
    }

    private static Query query(String filter, String sort, long skip, long limit) {
        return new Query(
                FilterParser.parse(document(filter), Variables.at(Instant.EPOCH)),
                Sort.parse(document(sort)),
                skip,
                limit);
    }

    private RecentQueries.Entry entry(Definition definition, Query query) {
        return recent.entry(definition, query, QueryShape.of(query, Selection.ALL));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
        true  | {_id: ?}                        | {}
        true  | {a: ?}                          | {}
        true  | {a: ?, b: ?}                    | {}
        true  | {a: {$all: [?, ?]}}             | {}
        true  | {a: {$in: [?, ?]}}              | {b: -1}
        true  | {a: ?, b: {$lt: ?}}             | {b: -1}
        true  | {'c.d': {$gte: ?, $lt: ?}}      | {}
        true  | {a: {$lte: ?, $gt: ?}}          | {a: 1}
        true  | {a: ?, x: {$ne: ?}}             | {}
        true  | {x: {$gt: ?}, y: {$exists: 0}}  | {_id: -1}
        false | {a: {$ne: ?}}                   | {}
        false | {a: ?, 'c.d': ?}                | {}
        false | {p: ?, q: {$gt: ?}}             | {}
        false | {$or: [{a: ?}, {a: {$gt: ?}}]}  | {a: 1}
        """)
    void when_values_are_random_then_a_template_gives_the_same_statements(boolean reused, String filter, String sort) {
        Random random = new Random(Long.getLong("seed", 1));
        for (int i = 0; i < 80; i++) {
            String values = HOLE.matcher(filter)
                    .replaceAll(hole -> Matcher.quoteReplacement(VALUES.get(random.nextInt(VALUES.size()))));
            Query query = query(values, sort, i % 3 / 2, i % 2 == 0 ? 1 : i % 4 == 1 ? 20 : Query.NO_LIMIT);
            Selection selection = i % 5 == 0 ? new Selection(Set.of("a"), true) : Selection.ALL;
            QueryShape shape = QueryShape.of(query, selection);
            Template template = shape == null ? null : Template.of(collection, shape);
            for (Attempt attempt : template == null ? new Attempt[0] : Attempt.values()) {
                Sql expected = new FirstRows(collection, query, selection).statement(attempt);
                Sql actual = template.statement(attempt, query.filter());
                assertEquals(expected == null ? null : expected.text(), actual == null ? null : actual.text(), values);
                if (expected != null) {
                    assertArrayEquals(
                            expected.parameters().toArray(), actual.parameters().toArray(), values);
                }
            }
        }
        QueryShape usual =
                QueryShape.of(query(filter.replaceFirst("[?]", "1").replace("?", "2"), sort, 0, 10), Selection.ALL);
        assertEquals(reused, usual != null && Template.of(collection, usual) != null);
    }

    @Test
    void when_a_query_is_repeated_with_other_values_then_it_gets_the_same_text_with_the_check_of_trust() {
        Template template = null;
        for (int value = 0; value < 10; value++) {
            Query query = query("{a: " + value + "}", "{}", 0, 1);
            template = entry(collection, query).template(collection, QueryShape.of(query, Selection.ALL));
        }
        assertNotNull(template);
        Sql first = template.statement(
                Attempt.FIRST_ROW, query("{a: 1}", "{}", 0, 1).filter());
        Sql second = template.statement(
                Attempt.FIRST_ROW, query("{a: 2}", "{}", 0, 1).filter());
        assertSame(first.text(), second.text());
        assertTrue(
                first.text().startsWith(collection.namespace().guard(Sql.of("")).text()));
    }

    @Test
    void when_another_user_has_read_an_equal_definition_then_nothing_is_shared() {
        Query query = query("{a: 1}", "{}", 0, 1);
        assertSame(entry(collection, query), entry(collection, query));
        assertNotSame(entry(collection, query), entry(collection(), query));
    }

    @Test
    void when_a_query_needs_only_the_ends_of_groups_then_it_has_no_shape() {
        Query all = query("{}", "{a: 1}", 0, Query.NO_LIMIT);
        Query ends = new Query(all.filter(), all.sort(), 0, all.limit(), new Query.Groups(Path.of("a"), false));
        assertNull(QueryShape.of(ends, Selection.ALL));
    }

    @Test
    void when_shapes_are_many_or_large_then_they_are_not_all_kept() {
        RecentQueries.Entry first = entry(collection, query("{a: 1}", "{}", 0, 1));
        for (int skip = 1; skip <= 1000; skip++) {
            entry(collection, query("{a: 1}", "{}", skip, 1));
        }
        assertNotSame(first, entry(collection, query("{a: 1}", "{}", 0, 1)));
        assertNull(QueryShape.of(query("{" + "a".repeat(1000) + ": 1}", "{}", 0, 1), Selection.ALL));
    }
}
