package org.pgraft.tool.config;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.tool.cli.ToolException;

/** The configuration as text: settings as in {@code postgresql.conf}, and a section for each list. */
public final class ConfigText {
    private static final Pattern FIELD = Pattern.compile("(?:\"[^\"]*+\"|\\S)++");

    private ConfigText() {}

    /** The lines of a list as the server stores them; none for null. */
    static List<String> lines(String list) {
        return Stream.ofNullable(list)
                .flatMap(String::lines)
                .map(String::strip)
                .filter(line -> !line.isEmpty())
                .toList();
    }

    /** An access rule with single spaces between its fields. */
    public static String compact(String rule) {
        return FIELD.matcher(rule).results().map(MatchResult::group).collect(Collectors.joining(" "));
    }

    static String write(Map<String, String> values) {
        final List<String> lines = new ArrayList<>(
                List.of("# Settings of all members, as in postgresql.conf. To reset one, remove its line."));
        values.forEach((name, value) -> {
            if (!ClusterConfig.LISTS.contains(name)) {
                lines.add(ConfFile.line(name, value));
            }
        });
        for (String list : ClusterConfig.LISTS) {
            lines.add("\n[" + list + "]");
            lines.addAll(lines(values.get(list)));
        }
        return String.join("\n", lines) + "\n";
    }

    static Map<String, String> parse(String text) {
        if (text.isBlank()) {
            throw ToolException.failed("the text is empty; nothing was changed", null);
        }
        final Map<String, String> values = new TreeMap<>();
        final List<String> lines = text.lines().map(String::strip).toList();
        String list = null;
        for (int i = 0; i < lines.size(); i++) {
            final String line = lines.get(i);
            final Optional<Map.Entry<String, String>> setting = ConfFile.setting(line);
            if (line.isEmpty() || (list == null && line.startsWith("#"))) {
                continue;
            }
            if (line.matches("\\[pg_(hba|ident)\\.conf]")) {
                list = line.substring(1, line.length() - 1);
            } else if (list != null && setting.isEmpty()) {
                values.merge(list, line, (earlier, later) -> earlier + "\n" + later);
            } else if (list == null && setting.isPresent()) {
                values.put(setting.get().getKey(), setting.get().getValue());
            } else {
                throw ToolException.failed(
                        "syntax error in line " + (i + 1),
                        "Write each setting as name = 'value', above [pg_hba.conf].");
            }
        }
        return values;
    }

    /** Null is no value. The order of a list matters, so a line that has moved is removed and added. */
    static List<String> difference(String name, String before, String after) {
        if (!ClusterConfig.LISTS.contains(name)) {
            return Objects.equals(before, after)
                    ? List.of()
                    : Stream.concat(
                                    Stream.ofNullable(before).map(value -> "- " + ConfFile.line(name, value)),
                                    Stream.ofNullable(after).map(value -> "+ " + ConfFile.line(name, value)))
                            .toList();
        }
        final List<String> difference = new ArrayList<>();
        final Deque<String> rest = new ArrayDeque<>(lines(after));
        for (String line : lines(before)) {
            if (!rest.contains(line)) {
                difference.add("- " + name + ": " + line);
                continue;
            }
            for (String next = rest.remove(); !next.equals(line); next = rest.remove()) {
                difference.add("+ " + name + ": " + next);
            }
        }
        rest.forEach(line -> difference.add("+ " + name + ": " + line));
        return difference;
    }
}
