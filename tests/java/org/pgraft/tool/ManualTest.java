package org.pgraft.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;

/** The pages and the completion that are created from the definition of the commands. */
final class ManualTest {
    @TempDir
    static Path directory;

    @BeforeAll
    static void writeCompletion() throws IOException {
        Files.writeString(directory.resolve("pgraft.bash"), Completion.script());
    }

    @Test
    void when_a_command_changes_then_the_reference_page_changes_too() throws IOException {
        assertTrue(
                Manual.write(Markup.MARKDOWN).equals(Files.readString(Path.of("docs/reference/command-line.md"))),
                "docs/reference/command-line.md is outdated; run: make reference");
    }

    @Test
    void when_a_command_exists_then_completion_and_manual_have_it_with_its_options() {
        String manual = Manual.write(Markup.MAN).replace("\\-", "-");
        Manual.commands(Pgraft.definition().getCommandSpec()).forEach(command -> {
            String name = command.qualifiedName();
            assertEquals(1, command.usageMessage().header().length, name);
            assertTrue(manual.contains("usage: " + name), name);
            assertTrue(command.parent() == null || complete(name).contains(command.name()), name);
            List<String> offered = complete(name + " -");
            command.options().stream().filter(option -> !option.hidden()).forEach(option -> {
                assertNotEquals(0, option.description().length, name + " " + option.longestName());
                assertTrue(
                        manual.contains(option.longestName()) && offered.contains(option.longestName()),
                        name + " " + option.longestName());
            });
        });
    }

    @Test
    void when_tab_is_pressed_then_valid_words_are_completed() throws IOException {
        Path sandbox = Files.createDirectory(directory.resolve("cluster"));
        Files.writeString(sandbox.resolve("cluster.conf"), "bindir=/nowhere\nnode=n1 5433 7001\nnode=n12 5434 7002\n");
        String dir = " --dir " + sandbox;

        assertEquals(List.of("start", "stop", "status"), complete("pgraft sandbox st"));
        assertEquals(List.of("--json"), complete("pgraft status --j"));
        assertEquals(List.of("fast", "immediate", "smart"), complete("pgraft sandbox stop --mode "));
        assertEquals(List.of("--server-ca"), complete("pgraft pooler setup 10.0.0.1 --ser"));
        assertEquals(List.of("n1", "n12"), complete("pgraft sandbox stop" + dir + " n"));
        assertEquals(List.of("n12"), complete("pgraft remove" + dir + " n12"));
        assertEquals(List.of(), complete("pgraft remove" + dir + " n1 n"), "remove takes one node");
        assertEquals(List.of("n1", "n12"), complete("pgraft failover" + dir + " --accept-data-loss n"));
        assertEquals(List.of("n1", "n12"), complete("pgraft snapshot take" + dir + " n"));
        assertEquals(List.of(), complete("pgraft sandbox stop" + dir + "/nowhere n"));
        assertEquals(List.of("--nodes"), complete("pgraft sandbox init --failover --no"));
        assertEquals(
                List.of(), complete("pgraft status --dsn failover --acc"), "the value of an option is not a command");
        assertEquals(List.of(sandbox.toString()), complete("pgraft status --dir " + directory + "/clus"));
        assertEquals(List.of(sandbox + "/cluster.conf"), complete("pgraft snapshot save " + sandbox + "/"));
    }

    /** Completions of the last word. */
    private static List<String> complete(String line) {
        List<String> command = new ArrayList<>(
                List.of("bash", "-c", """
            . "$0" && complete -p pgraft | grep -q _complete_pgraft || exit
            compopt() { :; }
            COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE=$*
            _complete_pgraft
            printf '%s\\n' "${COMPREPLY[@]}"
            """, directory.resolve("pgraft.bash").toString()));
        command.addAll(List.of(line.split(" ", -1)));
        return Command.run(command)
                .orFail("completion")
                .text()
                .lines()
                .filter(word -> !word.isEmpty())
                .toList();
    }
}
