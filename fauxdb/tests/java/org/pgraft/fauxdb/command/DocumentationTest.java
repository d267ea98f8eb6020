package org.pgraft.fauxdb.command;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.expression.Operators;

/** The documentation agrees with the code. */
final class DocumentationTest {
    private static List<String> found(String regex, Path file) throws IOException {
        return Pattern.compile(regex)
                .matcher(Files.readString(file))
                .results()
                .map(result -> result.group(1))
                .toList();
    }

    private static List<Path> files(String directory, String ending) throws IOException {
        try (Stream<Path> files = Files.walk(Path.of(directory))) {
            return files.filter(file -> file.toString().endsWith(ending)).toList();
        }
    }

    private static void assertListed(Collection<String> names, String page) throws IOException {
        String text = Files.readString(Path.of(page)).toLowerCase(Locale.ROOT);
        assertEquals(
                List.of(),
                names.stream()
                        .filter(name -> !text.contains("`" + name.toLowerCase(Locale.ROOT) + "`"))
                        .toList(),
                "missing in " + page);
    }

    @Test
    void when_a_command_expression_setting_or_metric_exists_then_a_page_lists_it() throws IOException {
        assertListed(Commands.names(), "docs/compatibility.md");
        assertListed(Operators.names(), "docs/compatibility.md");
        for (Path source : files("java", ".java")) {
            assertListed(found("(?:values,|gauge\\(|\\.build\\()\\s*\"([a-z_]+)\"", source), "docs/settings.md");
        }
    }

    @Test
    void when_a_page_has_a_link_then_it_leads_to_a_file() throws IOException {
        for (Path page : Stream.concat(Stream.of(Path.of("./README.md")), files("docs", ".md").stream())
                .toList()) {
            for (String link : found("]\\((?!http)([^)#]+)", page)) {
                assertTrue(Files.exists(page.resolveSibling(link)), page + " links to " + link);
            }
        }
    }

    @Test
    void when_a_package_uses_another_then_that_one_is_below_it() throws IOException {
        List<String> layers = found("(?m)^\\| `([a-z]+)` \\|", Path.of("docs/architecture.md"));
        try (Stream<Path> entries = Files.list(Path.of("java/org/pgraft/fauxdb"))) {
            assertEquals(
                    entries.filter(Files::isDirectory)
                            .map(entry -> entry.getFileName().toString())
                            .sorted()
                            .toList(),
                    layers.stream().sorted().toList());
        }
        for (String layer : layers) {
            for (Path source : files("java/org/pgraft/fauxdb/" + layer, ".java")) {
                for (String used : found("org\\.pgraft\\.fauxdb\\.([a-z]+)", source)) {
                    assertTrue(layers.indexOf(used) >= layers.indexOf(layer), source + " uses " + used);
                }
            }
        }
    }

    @Test
    void when_a_method_is_a_test_then_its_name_has_a_condition_and_a_result() throws IOException {
        for (Path source : files("tests/java", ".java")) {
            for (String name : found("(?ms)^ +@\\w*Test\\b.*?\\bvoid\\s+(\\w+)\\(", source)) {
                assertTrue(name.matches("when_[a-z0-9_]+_then_[a-z0-9_]+"), name + " in " + source);
            }
        }
    }
}
