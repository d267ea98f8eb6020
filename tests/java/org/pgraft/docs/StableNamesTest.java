package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.tool.Pgraft;
import org.pgraft.tool.cli.ExitStatus;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Compares the names that need no server with {@link StableList}; {@link DocumentedSqlTest} compares the catalog. Most
 * of them appear only in a running cluster, so this test reads them from the sources.
 */
final class StableNamesTest {
    private static final String TOOL = "java/org/pgraft/tool/";
    private static final String HTTP = "java/org/pgraft/worker/http/";
    private static final String WORD = "\"([a-z_]+)\"";
    private static final String KEY = "\\.put\\(\\s*" + WORD;

    private final Set<String> found = new TreeSet<>();

    @Test
    void when_the_names_are_compared_with_the_stable_list_then_they_agree() throws IOException {
        found.addAll(commands(Pgraft.definition().getCommandSpec(), false).keySet());
        Stream.of(ExitStatus.values()).forEach(status -> found.add("exit " + status.code() + " " + status));
        addJsonOfCommands();
        addJsonOfServers();
        addMetrics();
        addMessages();
        addHelmValues();
        add(
                "event",
                "(?m)^\tpgraft_event_(?!unknown)(\\w+)",
                read("native/shmem/events.h").toLowerCase(Locale.ROOT));
        add("sqlstate", "`([0-9A-Z]{2}[0-9A-Z][0-9][0-9A-Z])`", read("docs/how-to/troubleshooting.md"));
        add("variable pgraft", "`(PGRAFT_\\w+)`", read("docs/reference/command-line.md"));
        addContainerVariables();
        add(
                "http",
                "\"(/[a-z.-]*)\"",
                read(HTTP + "HealthPages.java")
                        + read(HTTP + "MetricsServer.java")
                        + read(HTTP + "StatusPages.java").replace("PATH + \"", "\"/status"));
        StableList.compare(
                Set.of("command exit json metric proto helm event sqlstate variable http".split(" ")), found);
    }

    @Test
    void when_a_command_or_an_option_is_a_preview_then_its_help_says_so() throws IOException {
        Map<String, Boolean> listed = StableList.previews("command ");
        assertEquals(
                List.of(),
                commands(Pgraft.definition().getCommandSpec(), false).entrySet().stream()
                        .filter(help -> !help.getValue().equals(listed.get(help.getKey())))
                        .map(Map.Entry::getKey)
                        .toList(),
                "the help and the list have different levels");
    }

    @Test
    void when_a_setting_is_a_preview_then_the_reference_says_so() throws IOException {
        Set<String> listed = new TreeSet<>();
        StableList.previews("setting ").forEach((name, preview) -> {
            if (preview) {
                listed.add(first("setting (\\S+)", name));
            }
        });
        assertEquals(
                listed,
                matches("(?m)^\\| `(pgraft\\.\\w+)`.*\\(preview\\)", read("docs/reference/settings.md")).stream()
                        .map(row -> row.group(1))
                        .collect(Collectors.toCollection(TreeSet::new)));
    }

    /** The names of a command and of all below it, and whether the help calls each a preview. */
    private static Map<String, Boolean> commands(CommandSpec command, boolean inPreview) {
        String name = "command " + command.qualifiedName();
        boolean preview = inPreview || isMarked(command.usageMessage().header());
        Map<String, Boolean> names = new TreeMap<>(Map.of(name, preview));
        command.options().stream()
                .filter(option -> !option.hidden() && !option.inherited())
                .forEach(option -> Stream.of(option.names())
                        .forEach(each -> names.put(
                                name + " option " + each + (option.arity().max() > 0 ? " VALUE" : ""),
                                preview || isMarked(option.description()))));
        command.positionalParameters()
                .forEach(each -> names.put(name + " argument " + each.index() + " arity " + each.arity(), preview));
        command.subcommands().values().stream()
                .map(child -> child.getCommandSpec())
                .filter(child -> !child.usageMessage().hidden())
                .forEach(child -> names.putAll(commands(child, preview)));
        return names;
    }

    private static boolean isMarked(String[] help) {
        return String.join(" ", help).contains("(preview)");
    }

    /** A field is listed with the class that prints it. Rows of {@code SELECT *} are listed with their function. */
    private void addJsonOfCommands() throws IOException {
        String field = "(?:out\\.field\\(|out\\.table\\(|Nodes\\.report\\(out,)\\s*" + WORD;
        for (Path file : files(TOOL, ".java")) {
            String name = file.getFileName().toString().replace(".java", "");
            if (!name.equals("Preparation")) {
                matches(field, Files.readString(file)).forEach(key -> found.add("json " + name + " " + key.group(1)));
            }
        }
        String status = TOOL + "cluster/StatusCommand.java";
        add("json Output error", KEY, read(TOOL + "cli/Output.java"));
        add("json StatusCommand members", WORD, paragraph(status, "Object> row("));
        add("json StatusCommand cutover", WORD, first("\"cutover\", (.*)", read(status)));
        String sandbox = read(TOOL + "sandbox/Inspection.java");
        add("json Inspection nodes", KEY, sandbox);
        add("json Inspection nodes", WORD, first("(List.of.*)\\s*\\.forEach\\(column", sandbox));
        addLastWords("json DoctorCommand findings", "record Finding\\((.*?)\\)", "../shared/health/Finding.java");
        addLastWords("json ClusterConfig notices", "record Notice\\((.*?)\\)", "sql/Session.java");
        addLastWords("json HistoryCommand elections", "SELECT (.*?)FROM", "cluster/HistoryCommand.java");
        addLastWords("json ConfigCommand history", "SELECT (.*?)FROM", "config/ConfigCommand.java");
        addLastWords("json TokenCommand tokens", "tokens\\(\\) \\{.*?SELECT (.*?)\"", "setup/MemberRoles.java");
    }

    private void addJsonOfServers() throws IOException {
        String data = HTTP + "StatusData.java";
        add("json health", KEY, read(HTTP + "Health.java"));
        add("json /status.json", KEY, paragraph(data, "String json("));
        add("json /status.json members", KEY, paragraph(data, "Object> member("));
        add("json /status.json members", WORD, paragraph(data, "SERVER_FIELDS ="));
        add("json /status.json poolers", KEY, paragraph(data, "Object> pooler("));
        add("json /status.json findings", WORD, paragraph(data, "Object> finding("));
        add(
                "json /status.json elections",
                WORD,
                paragraph("java/org/pgraft/database/health/status/FailoverOverview.java", "Row row("));
    }

    private void addMetrics() throws IOException {
        String source = read(HTTP + "EngineMetrics.java") + read("java/org/pgraft/node/runtime/Latencies.java");
        List<MatchResult> metrics = matches(
                "(?i)(gauge|counter|histogram)(?:MetricFamily)?\\(\\s*(?:metrics,\\s*)?\"(pgraft_\\w+)\",\\s*\".*?\""
                        + "(?=[,)\n])(?:,\\s*(labels|List\\.of\\(.*?\\)))?",
                source);
        assertEquals(matches("\"pgraft_\\w+\"", source).size(), metrics.size(), "metrics that were understood");
        for (MatchResult metric : metrics) {
            String type = metric.group(1).toLowerCase(Locale.ROOT);
            String name = "metric " + metric.group(2) + (type.equals("counter") ? "_total" : "");
            found.add(name + " " + type);
            if ("labels".equals(metric.group(3))) {
                String declaration = source.substring(source.lastIndexOf(" labels = ", metric.start()));
                add(name + " label", WORD, first("(.*)", declaration));
            } else if (metric.group(3) != null) {
                add(name + " label", WORD, metric.group(3));
            }
        }
    }

    /** The fields of messages and the constants of enums, as they are declared. */
    private void addMessages() throws IOException {
        for (Path file : files("java/org/pgraft/node/proto", ".proto")) {
            Deque<String> scope = new ArrayDeque<>();
            for (String line : Files.readAllLines(file)) {
                String code = line.replaceFirst("//.*", "").strip();
                if (code.endsWith("{")) {
                    scope.addLast(first(" (\\w+)", code));
                } else if (code.equals("}")) {
                    scope.removeLast();
                } else if (!scope.isEmpty() && !code.isEmpty()) {
                    found.add("proto " + String.join(".", scope) + " " + code.replace(";", ""));
                }
            }
        }
    }

    private void addContainerVariables() throws IOException {
        String scripts = read("packaging/container/entrypoint") + read("packaging/container/pooler");
        add("variable container", "\\b(?!PGRAFT_START_CHOOSES_RELEASE)((?:PGRAFT|POSTGRES)_[A-Z_]+)", scripts);
        matches("\\w+", first("for variable in ([^;]*);", scripts))
                .forEach(name -> found.add("variable container " + name.group() + "_FILE"));
    }

    /** Deeper levels belong to Kubernetes. */
    private void addHelmValues() throws IOException {
        String parent = "";
        for (MatchResult key : matches("(?m)^(  )?(\\w+):", read("packaging/helm/pgraft/values.yaml"))) {
            parent = key.group(1) == null ? key.group(2) : parent;
            found.add("helm " + parent + (key.group(1) == null ? "" : "." + key.group(2)));
        }
    }

    /** Adds the names in a list of columns or of components. */
    private void addLastWords(String prefix, String list, String file) throws IOException {
        add(prefix, "(\\w+)\\s*(?:,|$)", first("(?s)" + list, read(TOOL + file)).replaceAll("\\(.*?\\)", ""));
    }

    private void add(String prefix, String pattern, String text) {
        List<MatchResult> names = matches(pattern, text);
        assertFalse(names.isEmpty(), () -> "found nothing for \"" + prefix + "\"; adapt this test to the source");
        names.forEach(name -> found.add(prefix + " " + name.group(1)));
    }

    /** The source from a text to the next empty line. */
    private static String paragraph(String file, String start) throws IOException {
        return first("(?s)(" + Pattern.quote(start) + ".*?)(?:\n\n|$)", read(file));
    }

    private static String first(String pattern, String text) {
        return matches(pattern, text).stream()
                .findFirst()
                .orElseThrow(() -> new AssertionError("found no " + pattern + "; adapt this test to the source"))
                .group(1);
    }

    private static List<MatchResult> matches(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().toList();
    }

    private static List<Path> files(String folder, String suffix) throws IOException {
        try (Stream<Path> all = Files.walk(Path.of(folder))) {
            return all.filter(file -> file.toString().endsWith(suffix)).toList();
        }
    }

    private static String read(String file) throws IOException {
        return Files.readString(Path.of(file));
    }
}
