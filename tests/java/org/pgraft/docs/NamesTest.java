package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.chaos.Fault;
import org.pgraft.chaos.Faults;
import org.pgraft.tool.Pgraft;
import org.pgraft.tool.cli.Action;
import picocli.CommandLine.Model.CommandSpec;

/** Checks that make targets, files, tool commands and test classes in the documentation exist. */
final class NamesTest {
    /** Start of a command: inline code, the start of a line, or the text after a prompt. */
    private static final String TYPED = "(?m)(?:`|^(?:\\S*[#$] )?(?:[A-Z_]+=\\S+ )*)";

    private static final Pattern MAKE =
            Pattern.compile(TYPED + "make((?: [A-Z_]+=(?:'[^']*'|[^\\s`]+))*)(?: ([a-z][\\w-]*))");
    private static final Pattern PATH =
            Pattern.compile("(?<![\\w./…-])(?:scripts|packaging|native|java|sql|tests|docs|\\.ci)/[\\w./*-]*[\\w*]");
    /** The words after "pgraft". */
    private static final String CALL = "(?<![\\w/.-])pgraft ([a-z-][^`\n|;&#]*)";
    /** Words that follow the name of the project in messages. */
    private static final String PROSE =
            "and|or|but|with|without|in|on|is|has|for|to|directory|worker|engine|cluster|must|store|continues";

    private static final CommandSpec PROGRAM = Pgraft.definition().getCommandSpec();

    @Test
    void when_a_page_names_a_make_target_then_it_exists() throws IOException {
        Set<String> targets = Files.readAllLines(Path.of("Makefile")).stream()
                .filter(line -> line.matches("[a-z0-9-]+:.*"))
                .map(line -> line.replaceFirst(":.*", ""))
                .collect(Collectors.toSet());
        check(MAKE, 20, name -> targets.contains(name.group(2)));
    }

    @Test
    void when_a_page_names_a_source_file_then_it_exists() throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.walk(Path.of(""))) {
            files = all.filter(path -> !path.startsWith("target") && !path.startsWith(".git"))
                    .toList();
        }
        check(PATH, 40, name -> {
            PathMatcher matcher = FileSystems.getDefault()
                    .getPathMatcher("glob:" + name.group().replace("NAME", "*"));
            return files.stream().anyMatch(matcher::matches);
        });
    }

    @Test
    void when_c_code_has_a_hook_a_worker_or_a_signal_handler_then_the_page_for_audits_names_it() throws IOException {
        Pattern change = Pattern.compile("_hook = [a-z]|Register\\w*(Callback|BackgroundWorker)\\(|"
                + "short_worker_start\\(\"|\\b(sigaction|pqsignal)\\(|RmgrTable\\[");
        String page = Files.readString(Path.of("docs/developers/architecture/postgresql-internals.md"));
        List<Path> omitted = new ArrayList<>();
        try (Stream<Path> all = Files.walk(Path.of("native"))) {
            for (Path file : all.filter(path -> path.toString().endsWith(".c")).toList()) {
                if (change.matcher(Files.readString(file)).find() && !page.contains("`" + file + "`")) {
                    omitted.add(file);
                }
            }
        }
        assertEquals(List.of(), omitted);
    }

    @Test
    void when_a_page_names_a_tool_command_then_it_exists_with_these_options() {
        check(Pattern.compile("(?:`|[#$;&] |sudo )" + CALL), 40, call -> exists(call.group(1)));
        assertEquals(
                List.of(),
                Document.all().stream()
                        .flatMap(page -> page.blocks().stream())
                        .filter(block -> block.language().equals("sh"))
                        .flatMap(block -> unknown(block.where(), "(?m)^ *" + CALL, block.text()))
                        .toList());
    }

    @Test
    void when_a_page_names_a_program_then_it_is_none_of_the_former_scripts() {
        check(Pattern.compile("\\bpgraft_(cluster|certificates|pooler)\\b|install-(tools|pooler)"), 0, name -> false);
    }

    @Test
    void when_a_message_names_a_tool_command_then_it_exists_with_these_options() throws IOException {
        String advice = "\\b(?i:run|with|repeat|see|use) [\\\\\"]*pgraft ([a-z-][\\w -]*)";
        for (String folder : List.of("java", "native", "sql", "packaging", "docs/monitoring")) {
            try (Stream<Path> files = Files.walk(Path.of(folder))) {
                assertEquals(
                        List.of(),
                        files.filter(file -> Files.isRegularFile(file)
                                        && !file.toString().matches(".*\\.(png|pyc)"))
                                // joins the parts of long strings
                                .flatMap(file -> unknown(
                                        file.toString(), advice, read(file).replaceAll("\"\n\\s*(\\+ )?\"", "")))
                                .toList());
            }
        }
    }

    private static Stream<String> unknown(String where, String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .filter(call -> !exists(call.group(1)))
                .map(call -> where + ": " + call.group());
    }

    /** Whether the definition has the command with which these words begin, and all long options among them. */
    private static boolean exists(String words) {
        CommandSpec command = PROGRAM;
        for (String word : words.replaceAll("'[^']*'|\"[^\"]*\"", "TEXT").split("[ =]+", -1)) {
            if (command.subcommands().containsKey(word)) {
                command = command.subcommands().get(word).getCommandSpec();
            } else if (word.matches("--[a-z-]+") && !command.optionsMap().containsKey(word)) {
                return false;
            } else if (word.matches("[a-z][a-z-]*") && !(command.userObject() instanceof Action)) {
                return word.matches(PROSE);
            }
        }
        return true;
    }

    @Test
    void when_a_page_names_an_option_then_it_exists() {
        check(Pattern.compile(TYPED + "make [^`\n#]*"), 40, call -> {
            String makefile = read(Path.of("Makefile"));
            String environment = read(Path.of("tests/with_servers"));
            return Pattern.compile("\\b([A-Z_]+)=")
                    .matcher(call.group())
                    .results()
                    .allMatch(variable -> makefile.contains("$(" + variable.group(1) + ")")
                            || environment.contains("${" + variable.group(1)));
        });
    }

    @Test
    void when_a_fault_exists_then_the_page_about_tests_lists_it() {
        String page = read(Path.of("docs/developers/testing.md"));
        Set<String> listed = Pattern.compile("`([a-z]\\w+)`")
                .matcher(page.substring(page.indexOf("## Faults"), page.indexOf("`long_lease`")))
                .results()
                .map(name -> name.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
        assertEquals(
                Faults.named(List.of()).stream().map(Fault::name).collect(Collectors.toCollection(TreeSet::new)),
                listed);
    }

    @Test
    void when_a_page_names_a_test_class_then_it_exists() throws IOException {
        Set<String> classes;
        try (Stream<Path> all = Files.walk(Path.of("tests/java"))) {
            classes = all.map(path -> path.getFileName().toString()).collect(Collectors.toCollection(TreeSet::new));
        }
        check(Pattern.compile("(?<=[`=/,])([A-Z]\\w+Test)\\b"), 5, name -> classes.contains(name.group(1) + ".java"));
    }

    private static void check(Pattern pattern, int least, Predicate<MatchResult> there) {
        List<String> missing = new ArrayList<>();
        int found = 0;
        for (Document page : Document.all()) {
            String text = String.join("\n", page.lines());
            for (MatchResult name : pattern.matcher(text).results().toList()) {
                found++;
                if (!there.test(name)) {
                    missing.add(page.path() + ":"
                            + text.substring(0, name.start()).lines().count() + ": "
                            + name.group().strip());
                }
            }
        }
        assertEquals(List.of(), missing, "missing");
        assertTrue(found >= least, "found " + found);
    }

    private static String read(Path path) {
        try {
            return Files.readString(path);
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + path, e);
        }
    }
}
