package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;

/** This build reads the committed files with settings of all versions. */
final class FallbackFormatsTest {
    @Test
    void when_a_committed_fallback_is_read_then_it_has_its_settings_and_its_failure(@TempDir Path temp)
            throws Exception {
        Formats.Step write = data -> {
            new Fallback(data).keep(ManagedFiles.render(6, Map.of("work_mem", "8MB", "search_path", "a'b")));
            new Fallback(data).recordFailure(7, "out of memory");
        };
        Formats.check("fallback", temp, write, data -> {
            Fallback fallback = new Fallback(data);
            assertEquals(Map.of("work_mem", "8MB", "search_path", "a'b"), ManagedFiles.values(fallback.settings()));
            assertEquals("out of memory", fallback.failure(7));
        });
    }
}
