package org.pgraft.tool.config;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pgraft config show}. */
@Command(
        name = "show",
        header = "Show the settings and access rules of the cluster.",
        description = "A member is named if it has another value, needs a restart, has an error, or does not respond."
                + " With --json, members has the rows of the view pgraft.config.")
final class ShowCommand extends ClusterCommand {
    @Parameters(paramLabel = "NAME", description = "A setting, pg_hba.conf or pg_ident.conf. Default: all.")
    private List<String> names = new ArrayList<>();

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        names.replaceAll(name -> name.toLowerCase(Locale.ROOT));
        final long version;
        final List<Row> rows;
        try (Session session = target.connect()) {
            version = ClusterConfig.latestVersion(session);
            rows = session.rows("SELECT * FROM pgraft_config()").stream()
                    .filter(row -> names.isEmpty() || names.contains(row.text("name")))
                    .toList();
        }
        final Map<String, String> values = ClusterConfig.values(rows);
        out.field("version", version);
        out.field("settings", values);
        out.field("members", rows.stream().map(Row::values).toList());
        if (names.isEmpty()) {
            out.say("# version " + version + (values.isEmpty() ? "; the cluster has no settings" : ""));
        }
        Stream.concat(names.stream(), rows.stream().map(row -> row.text("name")))
                .distinct()
                .sorted(Comparator.<String, Boolean>comparing(ClusterConfig.LISTS::contains)
                        .thenComparing(Comparator.naturalOrder()))
                .forEach(name -> show(
                        name,
                        values.get(name),
                        rows.stream()
                                .filter(row -> row.text("name").equals(name) && row.text("source") != null)
                                .toList(),
                        out));
        byMembers(rows, row -> Objects.toString(row.text("error"), "")).forEach(error -> out.say("# " + error));
    }

    private static void show(String name, String value, List<Row> rows, Output out) {
        final List<String> remarks = byMembers(rows, ShowCommand::remark);
        final String comment = remarks.isEmpty() ? "" : "  # " + String.join("; ", remarks);
        if (value == null) {
            out.say("# " + name + " is not set for the cluster" + comment.replaceFirst("  #", ";"));
        } else if (ClusterConfig.LISTS.contains(name)) {
            out.say("[" + name + "]" + comment);
            value.lines().forEach(out::say);
        } else {
            out.say(ConfFile.line(name, value) + comment);
        }
        if (ClusterConfig.LISTS.contains(name)) {
            showOwnRules(rows, out);
        }
    }

    private static void showOwnRules(List<Row> rows, Output out) {
        final Map<String, Set<String>> members = new LinkedHashMap<>();
        for (Row row : rows) {
            ConfigText.lines(row.text("value"))
                    .forEach(rule -> members.computeIfAbsent(rule, first -> new TreeSet<>())
                            .add(row.text("member")));
        }
        members.forEach((rule, have) -> {
            if (have.size() < rows.size()) {
                out.say("# only on " + String.join(", ", have) + ": " + rule);
            }
        });
    }

    private static String remark(Row row) {
        final boolean shared = row.text("cluster_value") != null;
        if (ClusterConfig.LISTS.contains(row.text("name"))) {
            return shared && row.is("differs") ? "not in use" : "";
        }
        final String value = row.text("value") == null ? "unknown" : ConfFile.quote(row.text("value"));
        final String source = row.is("differs") || !shared ? " (" + row.text("source") + ")" : "";
        if (row.is("pending_restart")) {
            return value + " until a restart" + source;
        }
        return source.isEmpty() ? "" : value + source;
    }

    /** Each text that is not empty, after the members that have it. */
    private static List<String> byMembers(List<Row> rows, Function<Row, String> text) {
        final Map<String, Set<String>> members = new LinkedHashMap<>();
        rows.forEach(row -> members.computeIfAbsent(text.apply(row), first -> new TreeSet<>())
                .add(row.text("member")));
        members.remove("");
        return members.entrySet().stream()
                .map(group -> String.join(", ", group.getValue()) + ": " + group.getKey())
                .toList();
    }
}
