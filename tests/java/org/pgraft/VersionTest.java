package org.pgraft;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** All files that name the version or the status of pgraft agree with pgraft.control and CHANGELOG.md. */
final class VersionTest {
    private static String first(String file, String pattern) throws IOException {
        Matcher found = Pattern.compile(pattern).matcher(Files.readString(Path.of(file)));
        assertTrue(found.find(), file + " has " + pattern);
        return found.group(1);
    }

    @Test
    void when_a_file_names_the_version_then_it_is_that_of_the_extension() throws IOException {
        String version = first("pgraft.control", "default_version = '(.*)'");
        assertEquals(version, first("pom.xml", "<version>(.*)</version>"));
        assertEquals(version, first("native/prelude.h", "PGRAFT_VERSION\\s+\"(.*)\""));
        assertEquals(version, first("CHANGELOG.md", "## (\\S+)"));
        assertEquals(version, first("SECURITY.md", "Version (\\S+)"));
        assertEquals(version + ".0", first("META.json", "\"version\": \"(.*)\""));
        assertEquals(version + ".0", first("packaging/debian/changelog", "pgraft \\((.*?)\\)"));
    }

    @Test
    void when_the_version_is_not_released_then_all_files_say_so() throws IOException {
        boolean released = !first("CHANGELOG.md", "## (.*)").endsWith("(not released)");
        assertEquals(released ? "stable" : "unstable", first("META.json", "\"release_status\": \"(.*)\""));
        for (String page : new String[] {"README.md", "SECURITY.md"}) {
            assertEquals(released, !Files.readString(Path.of(page)).contains("not released"), page);
        }
    }
}
