package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The committed list of what {@code docs/reference/stability.md} promises. The first word of a line is its kind. */
final class StableList {
    private static final Path FILE = Path.of("tests/stable/1.0.txt");

    private StableList() {}

    /** Compares the lines of these kinds. Missing lines also fail the run that rewrites the list. */
    static void compare(Set<String> kinds, Collection<String> found) throws IOException {
        assertEquals(kinds, found.stream().map(StableList::kind).collect(Collectors.toSet()), "kinds that were found");
        Set<String> listed = new TreeSet<>(Files.readAllLines(FILE));
        List<String> missing = listed.stream()
                .filter(line -> kinds.contains(kind(line)) && !found.contains(line))
                .toList();
        if (Boolean.getBoolean("pgraft.docs.write")) {
            missing.forEach(listed::remove);
            listed.addAll(found);
            Files.write(FILE, listed);
        }
        List<String> added =
                found.stream().filter(line -> !listed.contains(line)).sorted().toList();
        String problems = problem("These no longer exist. That breaks the promise of 1.x, so restore them", missing)
                + problem("These are new. Add them to the list, or repeat this test with WRITE_DOCS=1", added);
        assertTrue(problems.isEmpty(), () -> FILE + " differs from this build." + problems);
    }

    private static String problem(String advice, List<String> lines) {
        return lines.isEmpty() ? "" : "\n" + advice + ":\n  " + String.join("\n  ", lines);
    }

    private static String kind(String line) {
        return line.replaceFirst(" .*", "");
    }
}
