package org.pgraft.fauxdb.comparison;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestMongodb;
import org.pgraft.fauxdb.harness.WithServer;

/**
 * Sends the commands of tests/grammars/commands.txt to FauxDB and to MongoDB, and shrinks each difference. The
 * properties "commands" and "seed" select other ones.
 */
@Tag("long")
final class DifferentialTest extends WithServer {
    private static final int COMMANDS = Integer.getInteger("commands", 10_000);
    private static final long SEED = Long.getLong("seed", 1);
    private static final int COMMANDS_PER_COLLECTION = 200;
    private static final int THREADS = 4;
    private static final int MAX_DIFFERENCES = Integer.getInteger("differences", 20);

    private final Map<String, Integer> verdicts = new ConcurrentSkipListMap<>();
    private final AtomicInteger differences = new AtomicInteger();

    @Test
    void when_commands_are_random_then_the_compatibility_page_names_each_difference() {
        try (TestMongodb mongodb = new TestMongodb()) {
            Programs.inParallel(THREADS, thread -> {
                String name = database.getName() + "_" + thread;
                compare(
                        new Grammar("commands.txt", SEED * THREADS + thread),
                        new Comparer(mongodb.database(name), CLIENT.getDatabase(name)));
            });
        }
        verdicts.forEach((verdict, count) -> System.out.printf("%7d %s%n", count, verdict));
        assertEquals(0, differences.get(), "differences with the seed " + SEED);
    }

    private void compare(Grammar grammar, Comparer comparer) {
        BsonDocument example = null;
        for (int i = 0; i < COMMANDS / THREADS && differences.get() < MAX_DIFFERENCES; i++) {
            example = i % COMMANDS_PER_COLLECTION == 0 ? comparer.collection(grammar) : example;
            // Writes come last, because the documents must be stored again after them.
            boolean writes = i % COMMANDS_PER_COLLECTION >= COMMANDS_PER_COLLECTION * 3 / 4;
            example.put("command", grammar.document(writes ? "write" : "read"));
            String verdict = comparer.verdict(example);
            verdicts.merge(verdict, 1, Integer::sum);
            if (verdict.startsWith(Comparer.DIFFERENT)) {
                differences.incrementAndGet();
                System.out.println(comparer.describe(comparer.shrink(example, verdict)));
            }
        }
    }
}
