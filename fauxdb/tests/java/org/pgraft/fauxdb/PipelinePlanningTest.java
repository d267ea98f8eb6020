package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoDatabase;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.WithServer;

/** Pipelines read only the documents that they need, and that never changes their results. */
final class PipelinePlanningTest extends WithServer {
    private static final MongoDatabase PLANT = CLIENT.getDatabase("pipeline_planning");

    /** No stage moves past this one. */
    private static final String BARRIER = "{$redact: '$$KEEP'}, ";

    @BeforeAll
    static void fill() {
        PLANT.getCollection("items", BsonDocument.class)
                .insertMany(IntStream.range(0, 2000)
                        .mapToObj(i -> json("{_id: %1$d, site: %2$d, device: %3$d, at: %4$d, sub: {n: %1$d}}"
                                .formatted(i, i % 2, i % 20, i * 7 % 2000)))
                        .toList());
        documents("{device: 1, at: -1}", "{site: 1, device: -1, at: -1}", "{'sub.n': 1}")
                .forEach(PLANT.getCollection("items")::createIndex);
    }

    private static List<BsonDocument> run(MongoDatabase database, String stages) {
        return all(database.getCollection("items", BsonDocument.class).aggregate(pipeline(stages)));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{$project: {d: '$device'}}, {$match: {d: 7}}",
                "{$addFields: {d: '$device'}}, {$set: {e: '$d', d: 1}}, {$match: {$or: [{e: 7}, {e: {$gt: 99}}]}}",
                "{$set: {n: '$sub.n'}}, {$match: {n: {$lt: 5}}}",
                "{$project: {o: {s: '$sub'}}}, {$match: {'o.s.n': 5}}",
                "{$project: {'sub.n': 1}}, {$match: {'sub.n': 5}}",
                "{$replaceWith: '$sub'}, {$match: {n: 5}}",
                "{$set: {d: '$device'}}, {$match: {$expr: {$eq: ['$d', 7]}}}",
                "{$group: {_id: '$device', n: {$sum: 1}}}, {$match: {_id: 7, n: {$gt: 1}}}",
                "{$group: {_id: {s: '$site', n: '$sub.n'}}}, {$project: {n: '$_id.n'}}, {$match: {n: 7}}",
                "{$sortByCount: '$device'}, {$match: {_id: 7}}",
                "{$sort: {device: 1, at: -1}}, {$group: {_id: '$device', newest: {$first: '$$ROOT'}}}",
                "{$sort: {at: 1}}, {$group: {_id: {d: '$device'}, old: {$first: '$at'}, new: {$last: '$at'}}}",
                "{$match: {site: 1}}, {$sort: {at: -1}}, {$group: {_id: '$device', at: {$first: '$at'}}}",
                "{$match: {at: {$lt: 900}}}, {$sort: {at: -1}}, {$group: {_id: '$device', at: {$first: '$at'}}}",
                "{$sort: {at: -1}}, {$group: {_id: '$device', at: {$first: '$at'}}}, {$match: {_id: {$in: [1, 2]}}}",
                "{$group: {_id: '$device'}}"
            })
    void when_an_index_has_what_a_later_stage_needs_then_few_documents_are_examined(String stages) {
        BsonDocument plan = PLANT.runCommand(
                json("{explain: {aggregate: 'items', cursor: {}, pipeline: [" + stages + "]}}"), BsonDocument.class);
        int examined = plan.getDocument("executionStats")
                .getNumber("totalDocsExamined")
                .intValue();
        assertTrue(examined > 0 && examined <= 130, () -> examined + " documents: " + plan.toJson());
        assertEquals(Set.copyOf(run(PLANT, BARRIER + stages)), Set.copyOf(run(PLANT, stages)));
    }

    @Test
    void when_several_stages_have_many_conditions_then_the_last_one_also_applies_to_the_groups() {
        String match = IntStream.range(0, 10)
                .mapToObj(i -> "other" + i + ": null")
                .collect(Collectors.joining(", ", "{$match: {", "}}, "));
        String stages = match + match + "{$match: {other: 1}}, {$group: {_id: '$device'}}";
        assertEquals(List.of(), run(PLANT, stages));
    }

    @Test
    void when_a_filter_follows_a_renaming_or_a_group_then_it_finds_the_same_as_in_memory() {
        Examples examples = new Examples(7);
        items.insertMany(IntStream.range(0, 100).mapToObj(examples::document).toList());
        List<String> stages = List.of(
                "{$project: {a: '$b', b: '$a', c: 1}}",
                "{$set: {a: '$b.a', b: '$a.b', c: '$a.0'}}",
                "{$set: {'a.b': '$c', 'b.c': 1}}",
                "{$project: {'a.b': 1, b: {a: '$a'}}}",
                "{$unset: ['a.b.c', 'b.b']}",
                "{$replaceWith: {_id: '$_id', a: {b: '$c'}, b: '$$ROOT'}}",
                "{$group: {_id: '$a', n: {$sum: 1}}}, {$set: {a: '$_id', b: '$_id'}}",
                "{$group: {_id: {b: '$a.b'}, n: {$sum: 1}}}, {$set: {a: '$_id', b: '$_id.b'}}",
                "{$group: {_id: {a: '$c', b: '$b'}, n: {$sum: 1}}}, {$replaceWith: {a: '$_id.a', b: '$_id', n: '$n'}}");
        for (int i = 0; i < 40 * stages.size(); i++) {
            String all = stages.get(i % stages.size()) + ", {$match: "
                    + examples.filter().toJson() + "}";
            assertIterableEquals(run(database, BARRIER + all), run(database, all), all);
        }
    }

    @Test
    void when_keys_and_times_have_any_type_then_each_group_gets_its_first_and_last_document() {
        Examples examples = new Examples(8);
        items.insertMany(IntStream.range(0, 300)
                .mapToObj(id -> examples.document(id).append("few", new BsonInt32(id % 2)))
                .toList());
        items.insertMany(documents("{_id: 300, a: {b: 1, c: 2}, b: 1}", "{_id: 301, a: {c: 2, b: 1}, b: 2}"));
        List<String> pipelines = List.of(
                "{$sort: {b: -1, _id: -1}}, {$group: {_id: '$a', x: {$first: '$_id'}}}",
                "{$sort: {a: 1, b: 1, _id: 1}}, {$group: {_id: '$a', x: {$last: '$_id'}}}",
                "{$sort: {b: 1, _id: -1}}, {$group: {_id: '$a', x: {$first: '$_id'}}}",
                "{$sort: {b: 1, _id: 1}}, {$group: {_id: '$a', x: {$first: '$_id'}, n: {$sum: 1}}}",
                "{$sort: {_id: 1}}, {$group: {_id: '$a.b', x: {$first: '$_id'}, y: {$last: '$_id'}}}",
                "{$match: {a: {$in: [1, 'a', null]}}}, {$sort: {b: 1, _id: 1}},"
                        + " {$group: {_id: '$a', x: {$first: '$_id'}}}",
                "{$match: {b: {$gt: 1}}}, {$sort: {b: 1, _id: 1}}, {$group: {_id: '$a', x: {$first: '$_id'}}}",
                "{$match: {c: 1}}, {$sort: {_id: -1}}, {$group: {_id: '$few', x: {$first: '$_id'}}}");
        List<?> before = pipelines.stream().map(stages -> run(database, stages)).toList();
        documents("{a: 1, b: 1}", "{'a.b': -1}", "{c: 1, few: 1}").forEach(items::createIndex);
        for (int i = 0; i < pipelines.size(); i++) {
            assertEquals(before.get(i), run(database, pipelines.get(i)), pipelines.get(i));
        }
    }
}
