package org.pgraft.tool.setup;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.config.Sharing;
import org.pgraft.tool.config.ConfigText;

/**
 * Divides the access rules of a server between it and the cluster, so that each connection gets the same answer as
 * before. The engine places the lines of the cluster after those for the members and for the local superuser. The order
 * between local rules and host rules does not matter.
 */
record AccessLines(List<String> hba, List<String> ident, String systemUser) {
    private static final Pattern DEFAULT =
            Pattern.compile("(local (all|replication) all|host (all|replication) all (127\\.0\\.0\\.1/32|::1/128))"
                    + " (trust|peer|ident|md5|password|scram-sha-256)");
    private static final Pattern FIELD = Pattern.compile("\\G\\s*((?:\"[^\"]*+\"|,\\s*+|[^\\s\"#,]++)++)");
    private static final Pattern IPV4 = Pattern.compile("([1-9]\\d{0,2})(?:\\.\\d+){3}/(\\d{1,2})");

    private record Rule(int index, String line, List<String> fields) {
        String text() {
            return String.join(" ", fields);
        }

        String field(int number) {
            return number < fields.size() ? fields.get(number) : "";
        }

        boolean names(int field, String name) {
            return List.of(field(field).split(",\\s*", -1)).contains(name);
        }

        boolean isLocal() {
            return field(0).equals("local");
        }

        boolean isShared() {
            return line.endsWith(Sharing.MARK);
        }

        boolean isDefault() {
            return !isShared() && DEFAULT.matcher(text()).matches();
        }

        List<String> method() {
            return fields.stream().skip(isLocal() ? 3 : 4).toList();
        }

        /** Whether it can give another answer to a connection that a default line matches. */
        boolean contradicts(Rule usual) {
            return isLocal() == usual.isLocal()
                    && !method().equals(usual.method())
                    && (usual.names(1, "replication") ? names(1, "replication") : !field(1).equals("replication"))
                    && (isLocal() || mayContain(usual.field(3)));
        }

        private boolean mayContain(String loopback) {
            final Matcher network = IPV4.matcher(field(3));
            if (network.matches() && !network.group(1).equals("127") && Integer.parseInt(network.group(2)) >= 8) {
                return false;
            }
            return !field(3).contains("/") || field(3).contains(":") == loopback.contains(":");
        }
    }

    private static List<Rule> parse(List<String> lines) {
        return IntStream.range(0, lines.size())
                .mapToObj(i -> new Rule(
                        i,
                        lines.get(i),
                        FIELD.matcher(lines.get(i))
                                .results()
                                .map(field -> field.group(1))
                                .toList()))
                .filter(rule -> !rule.fields().isEmpty())
                .toList();
    }

    /**
     * False if a rule needs another file or line, or has an unknown encoding. A part of the rules could admit more than
     * all of them.
     */
    boolean canShare() {
        return Stream.concat(hba.stream(), ident.stream()).noneMatch(line -> line.endsWith("\\"))
                && Stream.concat(parse(hba).stream(), parse(ident).stream())
                        .noneMatch(rule -> rule.field(0).matches("include(_dir|_if_exists)?")
                                || rule.text().matches("(?s)(.*[ ,])?@.*")
                                || ConfigFiles.decode(rule.text()).contains(ConfigFiles.UNREADABLE));
    }

    private static int last(List<Rule> rules, Predicate<Rule> condition) {
        return rules.stream()
                .filter(rule -> !rule.isShared() && condition.test(rule))
                .mapToInt(Rule::index)
                .max()
                .orElse(-1);
    }

    private int superuserLine() {
        final List<Rule> rules = parse(hba);
        return rules.stream()
                .filter(rule -> !rule.isShared()
                        && rule.isLocal()
                        && rule.names(1, "all")
                        && Stream.of("all", "postgres", systemUser).anyMatch(name -> rule.names(2, name)))
                .findFirst()
                .map(Rule::index)
                .orElse(last(rules, Rule::isLocal));
    }

    /** The rules that can follow those for the members and the local superuser. */
    private List<Rule> movable() {
        final List<Rule> rules = parse(hba);
        final int members = last(rules, rule -> rule.names(2, "+" + MemberRoles.GROUP));
        final int superuser = superuserLine();
        return rules.stream()
                .filter(rule ->
                        rule.isShared() || (rule.index() > members && (!rule.isLocal() || rule.index() > superuser)))
                .toList();
    }

    /** The rules for the cluster. Those of initdb are among them only if their place matters. */
    List<String> sharedRules() {
        final List<Rule> rules = movable();
        final int position = Math.max(superuserLine(), firstShared(rules));
        final Deque<Rule> shared = new ArrayDeque<>();
        for (int i = rules.size() - 1; i >= 0; i--) {
            final Rule rule = rules.get(i);
            if (!rule.isDefault()
                    || rule.index() < position
                    || shared.stream().anyMatch(later -> later.contradicts(rule))) {
                shared.addFirst(rule);
            }
        }
        return texts(shared);
    }

    List<String> sharedMaps() {
        return texts(parse(ident));
    }

    private static int firstShared(List<Rule> rules) {
        return rules.stream()
                .filter(Rule::isShared)
                .findFirst()
                .map(Rule::index)
                .orElse(-1);
    }

    private static List<String> texts(Collection<Rule> rules) {
        return rules.stream()
                .map(rule -> ConfigText.compact(ConfigFiles.decode(rule.line().replace(Sharing.MARK, ""))))
                .distinct()
                .toList();
    }

    /** Removes own lines that repeat a line of the cluster. They would still apply after the cluster has dropped it. */
    AccessLines withoutCopies() {
        final List<Rule> rules = movable();
        final Set<String> shared = marked(rules);
        final int position = firstShared(rules);
        // A rule must not fall behind one that stays.
        final int staying = last(rules, rule -> rule.index() < position && !shared.contains(rule.text()));
        final List<String> remaining = without(
                hba,
                rules,
                rule -> shared.contains(rule.text())
                        && rule.index() > staying
                        && (!rule.isDefault() || rule.index() < position));
        // The local superuser can depend on a map.
        final Set<String> options = parse(remaining).stream()
                .filter(rule -> !rule.isShared())
                .flatMap(rule -> rule.fields().stream())
                .map(field -> field.replace("\"", ""))
                .collect(Collectors.toSet());
        final Set<String> maps = marked(parse(ident));
        return new AccessLines(
                remaining,
                without(
                        ident,
                        parse(ident),
                        rule -> maps.contains(rule.text())
                                && !options.contains("map=" + rule.field(0).replace("\"", ""))),
                systemUser);
    }

    private static Set<String> marked(List<Rule> rules) {
        return rules.stream().filter(Rule::isShared).map(Rule::text).collect(Collectors.toSet());
    }

    private static List<String> without(List<String> lines, List<Rule> rules, Predicate<Rule> isCopy) {
        final Set<Integer> copies = rules.stream()
                .filter(rule -> !rule.isShared() && isCopy.test(rule))
                .map(Rule::index)
                .collect(Collectors.toSet());
        return IntStream.range(0, lines.size())
                .filter(i -> !copies.contains(i))
                .mapToObj(lines::get)
                .toList();
    }
}
