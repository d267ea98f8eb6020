package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.tool.Pgraft;

/**
 * Checks that tests execute every block with commands. Otherwise a note must name a test or script that runs the same
 * commands ("run by"), or a reason ("not run").
 */
final class CommandsTest {
    private static final Pattern COMMAND = Pattern.compile("(?:sudo )?"
            + "(?:make|git|psql|scripts/\\S+|apt|systemctl|docker|curl|cp|install"
            + "|SELECT|CREATE|ALTER|GRANT|SET) .*|(?:sudo )?pgraft (?:"
            + String.join("|", Pgraft.definition().getSubcommands().keySet()) + ")(?: .*)?");

    private static List<String> each(Function<Document.Block, String> check) {
        List<String> wrong = new ArrayList<>();
        for (Document page : Document.all()) {
            for (Document.Block block : page.blocks()) {
                String problem = check.apply(block);
                if (problem != null) {
                    wrong.add(block.where() + ": " + problem);
                }
            }
        }
        return wrong;
    }

    @Test
    void when_a_block_has_commands_then_a_test_or_a_note_covers_it() {
        assertEquals(List.of(), each(block -> {
            boolean excluded = block.has("run by") || block.has("not run");
            if (Commands.TYPED.contains(block.language())) {
                return excluded || Commands.typist(block) != null ? null : "no test executes it";
            }
            if (!Commands.OTHERS.contains(block.language())) {
                return "its language is neither one of " + Commands.TYPED + " nor one of " + Commands.OTHERS;
            }
            boolean typed = block.lines().stream()
                    .anyMatch(line -> Transcript.isTyped(line)
                            || SqlSession.isTyped(line)
                            || COMMAND.matcher(line).matches());
            return typed && !excluded ? "has commands, but not the language of commands" : null;
        }));
    }

    @Test
    void when_a_note_excludes_a_block_then_its_test_exists_or_it_has_a_reason() throws IOException {
        Set<String> classes;
        try (Stream<Path> all = Files.walk(Path.of("tests/java"))) {
            classes = all.map(path -> path.getFileName().toString().replace(".java", ""))
                    .collect(Collectors.toSet());
        }
        assertEquals(
                List.of(),
                each(block -> Stream.concat(
                                block.notes("run by").stream()
                                        .flatMap(names -> Stream.of(names.split(", ")))
                                        .filter(name -> !classes.contains(name) && !Files.isExecutable(Path.of(name)))
                                        .map(name -> name + " does not exist"),
                                block.notes("not run").stream()
                                        .filter(why -> why.split(" ").length < 3)
                                        .map(why -> "no reason: " + why))
                        .findFirst()
                        .orElse(null)));
    }

    @Test
    void when_tests_execute_pages_then_each_test_has_blocks() {
        for (Class<?> typist : List.of(SqlPagesTest.class, MachinePagesTest.class)) {
            assertTrue(
                    Document.all().stream()
                                    .mapToInt(page -> Commands.of(page, typist).size())
                                    .sum()
                            >= 5,
                    typist.getSimpleName());
        }
    }
}
