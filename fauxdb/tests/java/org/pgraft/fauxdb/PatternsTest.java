package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.mongodb.MongoCommandException;
import com.mongodb.client.MongoClient;
import de.bwaldvogel.mongo.bson.Document;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Examples;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Variables;

/** What regular expressions cost, and what they need from the system. */
final class PatternsTest extends WithServer {
    private static long cpuTime(Runnable task) {
        long start = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
        task.run();
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - start;
    }

    private static Filter parse(String filter) {
        return FilterParser.parse(Examples.convert(json(filter)), Variables.at(Instant.EPOCH));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{s: {$regex: '%s', $options: 'i'}}",
                "{$expr: {$regexMatch: {input: '$s', regex: '%s', options: 'i'}}}",
                "{$expr: {$regexFind: {input: '$s', regex: /%s/i}}}"
            })
    void when_many_documents_meet_one_pattern_then_they_cost_less_than_as_many_patterns(String format) {
        // It is slow to compile, and fails at the first character.
        String pattern = IntStream.range(0, 300)
                .mapToObj(i -> "[\u0100-\u0400]word" + i)
                .collect(Collectors.joining("|", "^x(?:", ")"));
        Document document = new Document("s", "other");
        Filter same = parse(format.formatted(pattern));
        assertFalse(same.matches(document));
        List<String> different = IntStream.range(0, 50)
                .mapToObj(i -> format.formatted(pattern + format.length() + i))
                .toList();

        long compiling = cpuTime(() -> different.forEach(filter -> parse(filter).matches(document)));
        long matching = cpuTime(() -> different.forEach(_ -> same.matches(document)));

        assertTrue(5 * matching < compiling, matching + " ns, and " + compiling + " ns with compilation");
    }

    private int countMatches(MongoClient client) {
        return client.getDatabase(database.getName())
                .runCommand(json("{count: 'items', query: {s: /b+/}}"))
                .getInteger("n");
    }

    @Test
    void when_the_temporary_directory_is_noexec_then_root_is_given_up_and_patterns_work(@TempDir Path directory) {
        assumeTrue(
                Programs.run(List.of("sh", "-c", "unshare --mount true || true"))
                        .isEmpty(),
                "it can mount");
        items.insertOne(json("{s: 'abc'}"));
        String script = """
            mount -t tmpfs -o noexec tmpfs "$0"
            XDG_CACHE_HOME=$0 FAUXDB_JAVA_OPTIONS="$FAUXDB_JAVA_OPTIONS -Djava.io.tmpdir=$0" exec "$@"
            """;
        try (TestFauxdb instance = new TestFauxdb(
                        List.of("unshare", "--mount", "sh", "-ec", script, directory.toString()), POSTGRES);
                MongoClient client = instance.connect()) {
            assertEquals(1, countMatches(client));
        }
    }

    @Test
    void when_the_library_is_broken_then_the_client_gets_an_error(@TempDir Path directory) throws IOException {
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.createSymbolicLink(
                directory.resolve("libpcre2-8.so.0"), Path.of(System.getProperty("java.home"), "lib", "libjimage.so"));
        try (TestFauxdb instance = new TestFauxdb(
                        List.of("env", "FAUXDB_JAVA_OPTIONS=-Djna.library.path=" + directory), POSTGRES);
                MongoClient client = instance.connect()) {
            // Java reports only the first attempt with its cause.
            for (int attempt = 0; attempt < 2; attempt++) {
                String message = assertThrows(MongoCommandException.class, () -> countMatches(client))
                        .getErrorMessage();
                assertTrue(message.contains("could not load a library"), message);
            }
        }
    }
}
