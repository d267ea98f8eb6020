package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.mongodb.client.MongoCollection;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** With the same filter, sort and indexes, the order depends neither on the page nor on updates of other fields. */
class PagesTest extends WithServer {
    private static final MongoCollection<BsonDocument> LIST =
            CLIENT.getDatabase("pages").getCollection("list", BsonDocument.class);

    @BeforeAll
    static void fill() {
        LIST.insertMany(IntStream.range(0, 300)
                .map(i -> i * 7 % 300)
                .mapToObj(id -> json("""
        {_id: %d, k: %s, s: %d, t: 'a%d', tags: ['x', 't%d'], u: %d, l: [{q: %d}, {q: 0}]}
        """.formatted(
                                id, id % 50 == 9 ? "[0, 1]" : id % 3, id % 4, id % 5, id % 30, id % 7, id * id % 41)))
                .toList());
        documents("{k: 1, s: -1}", "{t: 1}", "{tags: 1, s: 1}", "{'l.q': 1}").forEach(LIST::createIndex);
    }

    private static List<Integer> page(String filter, String sort, int skip, int limit) {
        return all(LIST.find(json(filter))
                .sort(json(sort))
                .skip(skip)
                .limit(limit)
                .map(document -> document.getInt32("_id").getValue()));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
        {k: {$in: [0, 1]}}          | {s: 1}
        {k: {$in: [0, 1]}}          | {}
        {k: 1}                      | {}
        {k: 1}                      | {s: -1}
        {k: {$gte: 1}}              | {k: -1}
        {k: 1, t: 'a2'}             | {}
        {$or: [{k: 0}, {t: 'a1'}]}  | {}
        {$or: [{k: 0}, {t: 'a1'}]}  | {s: 1}
        {t: /^a[12]/}               | {}
        {t: {$gt: 'a1'}}            | {u: 1}
        {tags: 'x'}                 | {}
        {tags: 'x'}                 | {s: -1}
        {tags: {$in: ['t1', 't2']}} | {}
        {tags: {$gte: 't2'}}        | {}
        {tags: /^t1/}               | {}
        {s: {$gt: 0}}               | {}
        {'l.q': 0}                  | {}
        {'l.q': {$gt: 5}}           | {}
        {'l.q': {$gt: 39}}          | {}
        {'l.q': {$gt: 5}}           | {t: -1}
        {k: 1, 'l.q': {$gt: 5}}     | {}
        {l: {$elemMatch: {q: {$gt: 3, $lt: 30}}}}                         | {}
        {$or: [{'l.q': {$gt: 20}}, {tags: /^t1/}, {_id: 9}, {t: /^a[12]/}]} | {}
        {$or: [{k: 0}, {t: 'a1'}, {_id: 2}, {tags: 't3'}, {'l.q': 1}]}    | {}
        {k: {$ne: 2}, u: {$mod: [2, 0]}} | {}
        """)
    void when_pages_are_read_between_updates_then_together_they_are_the_whole_result(String filter, String sort) {
        List<Integer> whole = page(filter, sort, 0, 0);
        assertEquals(LIST.countDocuments(json(filter)), Set.copyOf(whole).size());
        List<Integer> pages = new ArrayList<>();
        for (int size = 1; pages.size() < whole.size(); size += size) {
            List<Integer> page = page(filter, sort, pages.size(), size);
            pages.addAll(page);
            LIST.updateOne(json("{_id: " + page.get(0) + "}"), json("{$push: {log: '" + "x".repeat(500) + "'}}"));
        }
        assertEquals(whole, pages);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        {"$date": "2020-01-01T02:00:00+02:00"} | ISODate('2020-01-01T00:00:00Z') |
        {"$date": {"$numberLong": "999999999999999"}} | {$gt: new Date(0)} | new Date(1)
        {"$oid": "AA0000000000000000000000"} | ObjectId('aa0000000000000000000000') |
        {"$numberDouble": "Infinity"} | {$gt: 1e300} | 2e300
        -1.50 | {$lte: NumberDecimal('-15E-1')} | -2
        "a\\"\\\\" | 'a"\\\\' | 'a"\\\\'
        {"$regularExpression": {"pattern": "^a", "options": ""}} | /^a/ | 'a'
        """)
    void when_sql_has_stored_an_element_in_an_unusual_form_then_the_first_page_has_it(
            String element, String condition, String usual) {
        items.createIndex(json("{a: 1}"));
        items.insertMany(numbered(30, "a: [" + (usual == null ? condition : usual) + "]"));
        POSTGRES.sql("INSERT INTO " + table + " VALUES ('{\"_id\": -1, \"a\": [" + element + "]}')");
        assertEquals(
                -1,
                items.find(json("{a: " + condition + "}"))
                        .first()
                        .getInt32("_id")
                        .getValue());
    }

    @Test
    void when_a_page_for_several_values_has_many_other_conditions_then_all_of_them_apply() {
        String ranges = "{u: {$gte: 0, $lt: 9}}, ".repeat(9) + "{u: {$gte: 6, $lt: 9}}";
        assertEquals(
                page("{k: {$in: [0, 1]}, u: 6}", "{s: 1}", 0, 10),
                page("{k: {$in: [0, 1]}, $and: [" + ranges + "]}", "{s: 1}", 0, 10));
    }

    @Test
    void when_finds_run_in_groups_then_they_return_the_first_document_of_the_same_order() {
        List<Integer> first = page("{k: 1}", "{}", 0, 2).subList(0, 1);
        Programs.inParallel(16, client -> {
            for (int i = 0; i < 20; i++) {
                assertEquals(first, page("{k: 1}", "{}", 0, 1));
            }
        });
    }
}
