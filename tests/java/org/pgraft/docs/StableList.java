package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The committed list of what {@code docs/reference/stability.md} promises. A line has a level and a name, whose first
 * word is its kind.
 */
final class StableList {
    private static final Path FILE = Path.of("tests/stable/1.0.txt");
    private static final String STABLE = "stable";
    private static final String PREVIEW = "preview";

    private StableList() {}

    /** The listed names that begin with this text, and whether each is a preview. */
    static Map<String, Boolean> previews(String prefix) throws IOException {
        return levels().entrySet().stream()
                .filter(entry -> entry.getKey().startsWith(prefix))
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().equals(PREVIEW)));
    }

    /** Compares the names of these kinds. A run that rewrites the list removes only previews. */
    static void compare(Set<String> kinds, Collection<String> found) throws IOException {
        assertEquals(kinds, found.stream().map(StableList::kind).collect(Collectors.toSet()), "kinds that were found");
        Map<String, String> levels = levels();
        if (Boolean.getBoolean("pgraft.docs.write")) {
            missing(levels, PREVIEW, kinds, found).forEach(levels::remove);
            found.forEach(name -> levels.putIfAbsent(name, isFormat(name) ? STABLE : PREVIEW));
            Files.write(
                    FILE,
                    levels.entrySet().stream()
                            .map(entry -> "%-7s %s".formatted(entry.getValue(), entry.getKey()))
                            .toList());
        }
        List<String> added = found.stream()
                .filter(name -> !levels.containsKey(name))
                .sorted()
                .toList();
        String problems = problem(
                        "These no longer exist. That breaks the promise of 1.x, so restore them",
                        missing(levels, STABLE, kinds, found))
                + problem(
                        "These previews no longer exist. Say so in CHANGELOG.md, and repeat this test with"
                                + " WRITE_DOCS=1",
                        missing(levels, PREVIEW, kinds, found))
                + problem("These are new. Repeat this test with WRITE_DOCS=1, and check their levels", added);
        assertTrue(problems.isEmpty(), () -> FILE + " differs from this build." + problems);
    }

    private static Map<String, String> levels() throws IOException {
        Map<String, String> levels = new TreeMap<>();
        for (String line : Files.readAllLines(FILE)) {
            String[] parts = line.split(" +", 2);
            assertTrue(Set.of(STABLE, PREVIEW).contains(parts[0]), () -> FILE + " has no level for: " + line);
            assertTrue(parts[0].equals(STABLE) || !isFormat(parts[1]), () -> "a format is always stable: " + line);
            levels.put(parts[1], parts[0]);
        }
        return levels;
    }

    private static List<String> missing(
            Map<String, String> levels, String level, Set<String> kinds, Collection<String> found) {
        return levels.keySet().stream()
                .filter(name -> levels.get(name).equals(level) && kinds.contains(kind(name)) && !found.contains(name))
                .toList();
    }

    private static String problem(String advice, List<String> names) {
        return names.isEmpty() ? "" : "\n" + advice + ":\n  " + String.join("\n  ", names);
    }

    /** Even the data of a preview stays readable. */
    private static boolean isFormat(String name) {
        return kind(name).equals("proto");
    }

    private static String kind(String name) {
        return name.replaceFirst(" .*", "");
    }
}
