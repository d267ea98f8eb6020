package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The troubleshooting page only quotes messages that exist. */
final class TroubleshootingTest {
    private static final Pattern MESSAGE = Pattern.compile("`([^`]+)`");

    @Test
    void when_the_troubleshooting_page_quotes_a_message_then_the_sources_contain_it() throws IOException {
        final String sources = sources();
        final List<String> messages = quotations()
                .flatMap(text -> MESSAGE.matcher(text).results())
                .map(match -> match.group(1))
                .toList();
        assertTrue(messages.size() > 60, messages::toString);
        for (String message : messages) {
            for (String part : message.split("…")) {
                final String fixed = part.replace("\"", "").strip();
                assertTrue(
                        fixed.isEmpty() || sources.contains(fixed),
                        () -> "no source contains \"" + fixed + "\" of: " + message);
            }
        }
    }

    /** The headings, the first column of the tables of messages, and the meanings of codes that are a message. */
    private static Stream<String> quotations() throws IOException {
        final String page = Files.readString(Path.of("docs/how-to/troubleshooting.md"));
        return Stream.of(page.split("\n\n")).flatMap(paragraph -> {
            if (paragraph.startsWith("| Message |")) {
                return column(paragraph, 1);
            }
            if (paragraph.startsWith("| SQLSTATE |")) {
                return column(paragraph, 2).filter(MESSAGE.asMatchPredicate());
            }
            return paragraph.startsWith("### ") ? Stream.of(paragraph) : Stream.empty();
        });
    }

    private static Stream<String> column(String table, int number) {
        return table.lines().map(row -> row.split("\\|")[number].strip());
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
