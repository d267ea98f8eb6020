package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.ConfigRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.store.VersionedRecord;

/** The replicated configuration, and its file. */
final class ConfigurationTest {
    private static Configuration change(Configuration before, long base, Map<String, Optional<String>> settings)
            throws PgraftException {
        Configuration next = before.with(new ConfigRequest.Change("r".repeat(63), base, -1, settings), 1);
        return Configuration.of(new VersionedRecord(next.version(), next.entry().state()));
    }

    @Test
    void when_random_changes_are_made_then_each_of_the_last_versions_can_be_restored() throws PgraftException {
        Random random = new Random(1);
        Configuration current = Configuration.of(VersionedRecord.NONE);
        Map<Long, Map<String, String>> versions = new HashMap<>();
        while (current.version() < 150) {
            current = change(
                    current,
                    -1,
                    Map.of(
                            "a" + random.nextInt(4),
                            Optional.of("x".repeat(random.nextInt(3))).filter(value -> random.nextBoolean())));
            versions.put(current.version(), current.values());
        }
        Configuration last = current;

        for (long version = 150 - Configuration.CHANGES_MAX; version <= 150; version++) {
            assertEquals(versions.get(version), change(last, version, Map.of()).values());
        }
        assertThrows(PgraftException.class, () -> change(last, 149 - Configuration.CHANGES_MAX, Map.of()));
    }

    @Test
    void when_changes_are_large_then_the_history_still_fits_into_a_response() throws PgraftException {
        for (int count : List.of(1, 1000)) {
            Configuration current = Configuration.of(VersionedRecord.NONE);
            for (int round = 0; round < 20; round++) {
                Map<String, Optional<String>> settings = new HashMap<>();
                for (int i = 0; i < count; i++) {
                    settings.put("a" + i, Optional.of(round + "x".repeat(45_000 / count)));
                }
                current = change(current, -1, settings);
            }
            assertFalse(current.history().isEmpty());
            assertTrue(NamedRow.response(current.historyRows()).remaining() < Limits.RESPONSE_BYTES_MAX);
        }
    }

    @Test
    void when_a_trial_uses_a_copy_of_the_settings_then_it_includes_the_same_files(@TempDir Path etc)
            throws IOException {
        Path main = Files.write(
                etc.resolve("postgresql.conf"),
                List.of(
                        "include_dir = 'conf.d' # x",
                        "Include more",
                        "include '/b'",
                        "#include 'c'",
                        "include '/old/pgraft.cluster.conf'"));
        ManagedFiles files =
                new ManagedFiles(main, Path.of("/data/pgraft.cluster.conf"), etc, etc, new AccessRules("", ""));

        assertEquals(
                List.of(
                        "include_dir = '" + etc + "/conf.d' # x",
                        "Include '" + etc + "/more'",
                        "include '/b'",
                        "#include 'c'",
                        "include_if_exists = '/data/draft'"),
                files.copyIncluding(Path.of("/data/draft")));
    }

    @Test
    void when_values_have_special_characters_then_the_file_returns_them(@TempDir Path directory) throws IOException {
        Map<String, String> values = Map.of("a", "it's \\n\n\r ' # \u2028 ä…", "b", "", "c", "'\\".repeat(20_000));
        Path file = directory.resolve("file");

        ManagedFiles.write(file, ManagedFiles.render(3, values));

        assertEquals(values, ManagedFiles.values(file));
    }
}
