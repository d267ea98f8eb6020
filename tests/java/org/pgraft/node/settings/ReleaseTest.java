package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** All files that contain the version or the status of pgraft agree. */
final class ReleaseTest {
    @Test
    void when_the_version_changes_then_all_files_have_the_new_one() throws IOException {
        final String version = first("pom.xml", "<artifactId>pgraft</artifactId>\\s*<version>([^<]+)</version>");
        assertEquals(version, first("pgraft.control", "default_version = '([^']+)'"));
        assertEquals(version, first("native/prelude.h", "PGRAFT_VERSION\\s+\"(.*)\""));
        assertEquals(version, first("CHANGELOG.md", "## (\\S+)"));
        assertEquals(version, first("SECURITY.md", "Version (\\S+)"));
        assertEquals(version + ".0", first("packaging/debian/changelog", "pgraft \\((.*?)\\)"));
        assertEquals(version, first("native/pgxs.mk", "extension/pgraft--(.*)\\.sql"));

        final String meta = Files.readString(Path.of("META.json"));
        final Matcher versions =
                Pattern.compile("\"version\": \"([^\"]+)\"").matcher(meta.substring(0, meta.indexOf("meta-spec")));
        int count = 0;
        while (versions.find()) {
            assertEquals(version + ".0", versions.group(1), "PGXN requires three numbers");
            count++;
        }
        assertEquals(2, count, "versions of the distribution and of the extension");
        assertTrue(Files.exists(Path.of(first("META.json", "\"file\": \"(.*)\""))));
    }

    @Test
    void when_the_version_is_not_released_then_all_files_say_so() throws IOException {
        final boolean released = !first("CHANGELOG.md", "## (.*)").endsWith("(not released)");
        assertEquals(released ? "stable" : "unstable", first("META.json", "\"release_status\": \"(.*)\""));
        for (String page : new String[] {"README.md", "SECURITY.md"}) {
            assertEquals(released, !Files.readString(Path.of(page)).contains("not released"), page);
        }
    }

    private static String first(String file, String pattern) throws IOException {
        final Matcher matcher = Pattern.compile(pattern).matcher(Files.readString(Path.of(file)));
        assertTrue(matcher.find(), file);
        return matcher.group(1);
    }
}
