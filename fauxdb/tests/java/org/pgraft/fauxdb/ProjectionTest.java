package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.bson.BsonDbPointer;
import org.bson.BsonDocument;
import org.bson.BsonString;
import org.bson.RawBsonDocument;
import org.bson.codecs.BsonDocumentCodec;
import org.bson.types.ObjectId;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.WithServer;

/** PostgreSQL removes the fields of large documents that a projection does not need. */
final class ProjectionTest extends WithServer {
    private static final BsonString LARGE = new BsonString("x".repeat(40_000));

    private static String bytea(BsonDocument document) {
        RawBsonDocument raw = new RawBsonDocument(document, new BsonDocumentCodec());
        return "\\x"
                + HexFormat.of()
                        .formatHex(
                                raw.getByteBuffer().array(),
                                0,
                                raw.getByteBuffer().remaining());
    }

    @Test
    void when_the_position_follows_a_field_of_the_elements_then_only_the_matched_element_remains() {
        items.insertOne(json("{_id: 1, m: [{user: 'a', role: 1}, {user: 'b', role: 2}]}"));
        assertEquals(
                json("{_id: 1, m: [{role: 2}]}"),
                items.find(json("{'m.user': 'b'}"))
                        .projection(json("{'m.role.$': 1}"))
                        .first());
    }

    @Test
    void when_postgresql_projects_a_document_then_it_can_keep_and_remove_fields_of_all_types() {
        BsonDocument document = json("""
            {double: 1.5, string: 'ä', document: {a: 1}, array: [1], binary: {$binary: {base64: 'AQI=', subType: '80'}},
             undefined: {$undefined: true}, id: ObjectId('65e0805500000000000000ff'), bool: true, date: {$date: 1},
             null: null, regex: /a/i, code: {$code: 'f'}, symbol: {$symbol: 's'}, scope: {$code: 'f', $scope: {a: 1}},
             int: 1, time: {$timestamp: {t: 1, i: 2}}, long: NumberLong(1), decimal: NumberDecimal('1.0'),
             min: {$minKey: 1}, max: {$maxKey: 1}}\
            """)
                .append("pointer", new BsonDbPointer("a.b", new ObjectId()))
                .append("n".repeat(300), LARGE)
                .append("", LARGE);
        document.forEach((name, value) -> {
            BsonDocument rest = document.clone();
            rest.remove(name);
            assertEquals(
                    List.of(bytea(new BsonDocument(name, value)), bytea(rest)),
                    POSTGRES.sql("SELECT fauxdb.project('" + bytea(document) + "', ARRAY['" + name
                            + "'::bytea], keep) FROM (VALUES (true), (false)) k(keep)"),
                    name);
        });
    }

    @Test
    void when_projections_are_random_then_they_give_the_same_result_as_in_memory() {
        Examples examples = new Examples(1);
        items.insertMany(IntStream.range(0, 12)
                .mapToObj(id -> examples.document(id).append("large", id % 3 == 0 ? new BsonString("") : LARGE))
                .toList());
        POSTGRES.sql("UPDATE " + table + " SET doc = doc || '{\"sql\": 1}' WHERE (doc->'_id')::int % 2 = 0");
        int inPostgres = 0;
        for (int i = 0; i < 150; i++) {
            BsonDocument projection = examples.projection();
            // A filter that only FauxDB can evaluate needs the whole document.
            Object expected =
                    outcome(() -> all(items.find(json("{$expr: true}")).projection(projection)));
            assertEquals(expected, outcome(() -> all(items.find().projection(projection))), projection.toJson());
            inPostgres += expected instanceof List
                            && items.find()
                                    .projection(projection)
                                    .explain()
                                    .toJson()
                                    .contains("fauxdb.project")
                    ? 1
                    : 0;
        }
        assertTrue(inPostgres > 30, inPostgres + " projections ran in PostgreSQL");
    }

    private static Object outcome(Supplier<Object> query) {
        try {
            return query.get();
        } catch (MongoException e) {
            return e.getCode();
        }
    }

    @Test
    void when_a_field_is_not_needed_then_it_stays_in_postgresql() {
        // FauxDB could not decode this field, which is not valid BSON inside.
        items.insertOne(json("{_id: 1, name: 'tea', broken: {a: true}}").append("large", LARGE));
        POSTGRES.sql("UPDATE " + table + " SET bson = set_byte(bson, position('broken'::bytea IN bson) + 10, 99)");
        assertEquals(22, code(() -> items.find().projection(json("{broken: 1}")).first()));

        assertEquals(documents("{_id: 1, name: 'tea'}"), all(items.find().projection(json("{name: 1}"))));
        assertEquals(
                json("{name: 'tea'}"),
                items.find().projection(json("{_id: 0, large: 0, broken: 0}")).first());
        assertEquals(
                documents("{_id: 1, name: 'tea'}"),
                all(items.aggregate(pipeline("{$match: {name: 'tea'}}, {$project: {name: 1}}"))));
    }
}
