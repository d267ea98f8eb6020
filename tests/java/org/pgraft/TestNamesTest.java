package org.pgraft;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** All tests have names in the style that docs/developers/contributing.md describes. */
final class TestNamesTest {
    /** The name of the first method after an annotation such as Test or ParameterizedTest. */
    private static final Pattern TEST = Pattern.compile("(?ms)^ +@\\w*Test\\b.*?\\bvoid\\s+(\\w+)\\(");

    private static final String STYLE = "when_[a-z0-9_]+_then_[a-z0-9_]+";

    @Test
    void when_a_method_is_a_test_then_its_name_has_a_condition_and_a_result() throws IOException {
        List<String> names = new ArrayList<>();
        try (Stream<Path> all = Files.walk(Path.of("tests/java"))) {
            for (Path file :
                    all.filter(path -> path.toString().endsWith(".java")).toList()) {
                TEST.matcher(Files.readString(file)).results().forEach(test -> names.add(test.group(1)));
            }
        }
        assertTrue(names.size() > 1000, "found only " + names.size() + " tests");
        assertEquals(
                List.of(), names.stream().filter(name -> !name.matches(STYLE)).toList());
    }
}
