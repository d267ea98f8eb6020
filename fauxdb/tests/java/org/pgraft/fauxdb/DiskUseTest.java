package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.AggregateIterable;
import java.util.List;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Sorts and groups that exceed stage_memory_mb. */
class DiskUseTest extends WithServer {
    private final long filesBefore = temporaryFiles();

    /** Documents with the numbers n = 0, 1, 2 and so on, and 100 kB of text each. */
    private AggregateIterable<BsonDocument> large(int count, String stages) {
        return items.aggregate(pipeline("{$documents: [{n: {$range: [0, " + count + "]}}]}, {$unwind: '$n'},"
                + " {$set: {text: '" + "x".repeat(100_000) + "'}}, " + stages));
    }

    private static long temporaryFiles() {
        String files = Programs.run(List.of("sh", "-c", "ls -l /proc/" + FAUXDB.pid() + "/fd; true"));
        return files.lines().filter(line -> line.contains(".bson")).count();
    }

    @AfterEach
    void the_temporary_files_are_closed() {
        assertTrue(temporaryFiles() <= filesBefore);
    }

    @Test
    void when_a_sort_exceeds_its_memory_many_times_then_all_documents_come_in_order() {
        String stages = "{$set: {n: {$mod: [{$multiply: ['$n', 7]}, 1500]}}}, {$sort: {n: 1}}, {$unset: 'text'}";
        assertEquals(
                IntStream.range(0, 1500).mapToObj(n -> json("{n: " + n + "}")).toList(), all(large(1500, stages)));
        assertEquals(292, code(() -> large(100, stages).allowDiskUse(false).first()));
    }

    @Test
    void when_groups_exceed_their_memory_then_the_results_are_those_in_memory() {
        String stages = """
                {$group: {_id: {$mod: ['$n', 7]}, ballast: {$push: '%s'}, sum: {$sum: '$n'}, avg: {$avg: '$n'},
                    min: {$min: '$n'}, max: {$max: '$n'}, first: {$first: '$n'}, last: {$last: '$n'},
                    none: {$first: '$missing'}, all: {$push: {$concatArrays: [['$n']]}},
                    set: {$addToSet: {$mod: ['$n', 3]}},
                    merged: {$mergeObjects: {n: '$n'}}}},
                {$unset: 'ballast'}
                """;
        assertEquals(all(large(200, stages.formatted("small"))), all(large(200, stages.formatted("$text"))));
        assertEquals(
                292,
                code(() -> large(200, stages.formatted("$text"))
                        .allowDiskUse(false)
                        .first()));
    }

    @Test
    void when_one_group_exceeds_the_memory_then_the_command_fails() {
        assertEquals(
                292,
                code(() ->
                        large(100, "{$group: {_id: 1, all: {$push: '$text'}}}").first()));
    }
}
