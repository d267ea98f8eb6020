package org.pgraft.formats;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What a running server or pooler of version 1.0 expects from the files of a later version. The tests of upgrades
 * cannot find a change here, because both of their versions come from the same sources.
 */
final class InstalledFormatsTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "org.pgraft.pooler.PoolerAgent",
                "org.pgraft.shared.credentials.CredentialsDirectory",
                "org.pgraft.database.datadir.Offline"
            })
    void when_an_older_process_starts_a_program_then_its_class_exists(String name) throws Exception {
        assertTrue(Modifier.isStatic(
                Class.forName(name).getMethod("main", String[].class).getModifiers()));
    }

    @Test
    void when_an_older_engine_runs_a_trial_start_then_the_library_reads_its_variables() throws IOException {
        assertTrue(read("native/failover/restart/start_check.h").contains("\"PGRAFT_TRIAL_START\""));
        assertTrue(read("native/failover/restart/start_needs.c").contains("\"PGRAFT_TRIAL_RESULT\""));
    }

    /** Existing databases would never get a change of this script. Use an update script instead. */
    @Test
    void when_the_first_sql_script_is_built_then_it_has_the_committed_checksum(@TempDir Path temp) throws Exception {
        Matcher parts = Pattern.compile("SCRIPT_PARTS = .*\\.sql,([^)]+)\\)").matcher(read("native/pgxs.mk"));
        assertTrue(parts.find());
        MessageDigest script = MessageDigest.getInstance("SHA-256");
        for (String part : parts.group(1).split("[\\s\\\\]+")) {
            script.update(Files.readAllBytes(Path.of("sql", part + ".sql")));
        }
        String checksum = HexFormat.of().formatHex(script.digest()) + "\n";
        Formats.check(
                "script",
                temp,
                directory -> Files.writeString(directory.resolve("sha256"), checksum),
                directory -> assertEquals(
                        Files.readString(directory.resolve("sha256")), checksum, "see tests/formats/README.md"));
    }

    private static String read(String file) throws IOException {
        return Files.readString(Path.of(file));
    }
}
