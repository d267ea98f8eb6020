package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.commons.support.AnnotationSupport;

/** Checks the table in docs/developers/testing.md that names a scenario with a fault for each mechanism. */
final class MechanismsTest {
    private static final Path SOURCES = Path.of("tests/java");

    /** The last cell of a row: a class, and the beginning of the name of a method. */
    private static final Pattern CELL = Pattern.compile("(?m)`(\\w+)#(\\w+)\\*` \\|$");

    @Test
    void when_the_table_names_a_scenario_then_every_change_must_pass_it() throws Exception {
        List<MatchResult> cells = CELL.matcher(Files.readString(Path.of("docs/developers/testing.md")))
                .results()
                .toList();
        assertTrue(cells.size() > 20, "found only " + cells.size() + " rows");

        for (MatchResult cell : cells) {
            Class<?> scenarios = load(cell.group(1));
            List<Method> tests = Stream.of(scenarios.getDeclaredMethods())
                    .filter(method -> method.getName().startsWith(cell.group(2)))
                    .toList();

            assertFalse(tests.isEmpty(), "no such test: " + cell.group());
            for (Method test : tests) {
                List<String> tags = Stream.concat(tags(scenarios), tags(test)).toList();
                assertFalse(tags.contains("long"), "a long test: " + test.getName());
                assertFalse(tags.contains("containers"), "runs only with the packages: " + test.getName());
                assertTrue(tags.contains("core") || tags.contains("ci"), "not run by .ci/run: " + test.getName());
            }
        }
    }

    private static Class<?> load(String name) throws IOException, ClassNotFoundException {
        try (Stream<Path> files = Files.walk(SOURCES)) {
            Path source = files.filter(file -> file.endsWith(name + ".java"))
                    .findAny()
                    .orElseThrow(() -> new ClassNotFoundException(name));
            String folder = SOURCES.relativize(source.getParent()).toString();
            return MechanismsTest.class.getClassLoader().loadClass(folder.replace('/', '.') + "." + name);
        }
    }

    private static Stream<String> tags(AnnotatedElement element) {
        return AnnotationSupport.findRepeatableAnnotations(element, Tag.class).stream()
                .map(Tag::value);
    }
}
