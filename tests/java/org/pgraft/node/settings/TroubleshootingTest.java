package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.EventKind;

/** The troubleshooting page only quotes messages that exist. */
final class TroubleshootingTest {
    private static final Pattern MESSAGE = Pattern.compile("`([^`]+)`");

    @Test
    void when_the_troubleshooting_page_quotes_a_message_then_the_sources_contain_it() throws IOException {
        // The names of events are derived from their constants.
        final String sources =
                sources() + List.of(EventKind.values()).toString().toLowerCase(Locale.ROOT);
        final List<String> messages = Files.readAllLines(Path.of("docs/how-to/troubleshooting.md")).stream()
                .filter(line -> line.startsWith("### "))
                .flatMap(heading -> MESSAGE.matcher(heading).results())
                .map(match -> match.group(1))
                .toList();
        assertTrue(messages.size() > 25, messages::toString);
        for (String message : messages) {
            for (String part : message.split("…")) {
                final String fixed = part.replace("\"", "").strip();
                assertTrue(
                        fixed.isEmpty() || sources.contains(fixed),
                        () -> "no source contains \"" + fixed + "\" of: " + message);
            }
        }
    }

    /** The sources, with concatenated string literals joined and without quotes inside of literals. */
    private static String sources() throws IOException {
        try (Stream<Path> java = Files.walk(Path.of("java"));
                Stream<Path> c = Files.walk(Path.of("native"))) {
            return Stream.concat(java, c)
                    .filter(file ->
                            file.toString().endsWith(".java") || file.toString().endsWith(".c"))
                    .map(TroubleshootingTest::read)
                    .collect(Collectors.joining("\n"));
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file).replaceAll("\"\\s*\\+?\\s*\"", "").replace("\\\"", "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
