package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.pgraft.shared.version.Version;

/** The files that cannot take the version from the file VERSION agree with it, and on the status of pgraft. */
final class ReleaseTest {
    private static final String META = "packaging/release/META.json";

    @Test
    void when_the_version_changes_then_all_files_have_the_new_one() throws IOException {
        final String release = first("VERSION", "^(\\d+\\.\\d+\\.\\d+)\n\\z");
        final String extension = release.substring(0, release.lastIndexOf('.'));
        assertEquals(extension, first("pgraft.control", "default_version = '([^']+)'"));
        assertEquals(extension, Version.CURRENT.toString());
        assertEquals(release.endsWith(".0") ? extension : release, first("CHANGELOG.md", "## (\\S+)"));
    }

    @Test
    void when_a_release_fills_in_the_version_then_the_files_have_a_place_for_it() throws IOException {
        assertEquals("0.0.0", first("packaging/helm/pgraft/Chart.yaml", "\nversion: (.*)"));
        assertEquals("@VERSION@", first(META, "\n  \"version\": \"(.*)\""));
        // PGXN requires three numbers.
        assertEquals("@EXTENSION@.0", first(META, "(?s)\"provides\".*?\"version\": \"(.*?)\""));
    }

    @Test
    void when_the_description_for_pgxn_names_files_then_they_exist() throws IOException {
        assertTrue(Files.exists(Path.of(first(META, "\"file\": \"(.*)\""))));
        assertTrue(Files.exists(Path.of(first(META, "\"docfile\": \"(.*)\""))));
    }

    @Test
    void when_the_version_is_not_released_then_all_files_say_so() throws IOException {
        final boolean released = !first("CHANGELOG.md", "## (.*)").endsWith("(not released)");
        assertEquals(released ? "stable" : "unstable", first(META, "\"release_status\": \"(.*)\""));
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
