package org.pgraft.clusterconfig;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.command.PgraftException;
import org.pgraft.command.SqlState;
import org.pgraft.config.Sharing;

/**
 * Places the lines of the cluster in {@code pg_hba.conf}. The first matching line counts. So they follow the server's
 * own lines for the members and the local superuser, which they then cannot lock out, and precede its other lines.
 *
 * <p>Each line of the cluster has a mark, so no other line is ever removed. PostgreSQL 15 cannot include a file here.
 * Immutable.
 *
 * @param memberRole the role with which the members connect; empty if it is unknown
 * @param systemUser the user of the operating system that runs the server
 */
record AccessRules(String memberRole, String systemUser) {
    /** Stands for the roles that {@code pgraft init} and {@code pgraft rotate} create. */
    static final String MEMBER_GROUP = "+pgraft_members";

    private static final String MARK = Sharing.MARK;
    /** Editors and other programs change white space. */
    private static final Pattern MARKED = Pattern.compile("#\\s*set\\s+by\\s+pgraft\\s+config\\s*$");

    private static final Pattern FIELD = Pattern.compile("\\G\\s*((?:\"[^\"]*+\"|,\\s*+|[^\\s\"#,]++)++)");

    /** @param end the number of lines up to the end of the rule */
    private record Rule(List<String> fields, int end) {
        boolean is(String type) {
            return fields.get(0).startsWith(type);
        }

        List<String> names(int field) {
            return field < fields.size() ? List.of(fields.get(field).split(",\\s*", -1)) : List.of();
        }

        /** Groups, files and regular expressions can match any name. */
        boolean mayMatch(int field, String name) {
            return names(field).stream()
                    .map(each -> each.replace("\"", ""))
                    .anyMatch(each -> each.equals(name) || each.matches("[+@/].*"));
        }

        boolean rejects() {
            return fields.get(fields.size() - 1).equals("reject");
        }

        boolean mayAdmit(String role) {
            return !rejects() && (role.isEmpty() || mayMatch(2, "all") || mayMatch(2, role));
        }

        String text() {
            return String.join(" ", fields);
        }
    }

    private static List<Rule> parse(List<String> lines) {
        final List<Rule> rules = new ArrayList<>();
        final StringBuilder line = new StringBuilder();
        for (int i = 0; i < lines.size(); i++) {
            line.append(lines.get(i));
            if (lines.get(i).endsWith("\\")) {
                line.setLength(line.length() - 1);
                continue;
            }
            final List<String> fields =
                    FIELD.matcher(line).results().map(field -> field.group(1)).toList();
            if (!fields.isEmpty()) {
                rules.add(new Rule(fields, i + 1));
            }
            line.setLength(0);
        }
        return rules;
    }

    /** Removes indentation and empty lines, and refuses lines that could not have a mark. */
    static String normalize(String file, String text) throws PgraftException {
        final List<String> lines = text.lines()
                .map(AccessRules::withoutMark)
                .filter(line -> !line.isEmpty())
                .toList();
        for (String line : lines) {
            if (line.endsWith("\\")
                    || line.replaceAll("\"[^\"]*\"|#.*", "").contains("\"")
                    || line.matches("\"?include(_dir|_if_exists)?\"?\\s.*")) {
                throw new PgraftException(
                        SqlState.BAD_ARGUMENT,
                        "invalid line " + (lines.indexOf(line) + 1) + " for " + file,
                        "",
                        "Write each rule in one line, close its quotes, and include no files.");
            }
        }
        return String.join("\n", lines);
    }

    /** The lines of the cluster in a file. */
    static String shared(List<String> file) {
        return file.stream()
                .filter(MARKED.asPredicate())
                .map(AccessRules::withoutMark)
                .collect(Collectors.joining("\n"));
    }

    /** All rules of a file, without comments. */
    static String all(List<String> file) {
        return parse(file).stream().map(Rule::text).distinct().collect(Collectors.joining("\n"));
    }

    private static List<String> own(List<String> file) {
        return file.stream().filter(MARKED.asPredicate().negate()).toList();
    }

    private static String withoutMark(String line) {
        return MARKED.matcher(line).replaceFirst("").strip();
    }

    private static IntStream marked(List<String> file) {
        return IntStream.range(0, file.size())
                .filter(i -> MARKED.matcher(file.get(i)).find());
    }

    /** Lines that the operator has put before one of the cluster keep their precedence. */
    private static int position(List<String> file, int earliest) {
        return Math.max(
                earliest, own(file.subList(0, marked(file).max().orElse(0))).size());
    }

    private static List<String> insert(List<String> file, String shared, int earliest) {
        if (shared(file).equals(shared) && marked(file).allMatch(line -> line >= earliest)) {
            return file;
        }
        final List<String> lines = new ArrayList<>(own(file));
        lines.addAll(
                position(file, earliest),
                shared.lines().map(line -> line + MARK).toList());
        return lines;
    }

    /** Returns {@code pg_ident.conf} with other lines of the cluster. */
    static List<String> ident(List<String> file, String shared) {
        return insert(file, shared, own(file).size());
    }

    /** Returns {@code pg_hba.conf} with other lines of the cluster. */
    List<String> hba(List<String> file, String shared) {
        return insert(file, shared, protectedEnd(parse(own(file))));
    }

    private int protectedEnd(List<Rule> own) {
        return Math.max(superuserEnd(own), membersEnd(own));
    }

    private int superuserEnd(List<Rule> own) {
        return own.stream()
                .filter(rule -> rule.is("local")
                        && rule.names(1).contains("all")
                        && Stream.of("all", "postgres", systemUser).anyMatch(rule.names(2)::contains))
                .findFirst()
                .map(Rule::end)
                .orElseGet(() -> last(own, rule -> rule.is("local") || rule.is("include")));
    }

    private int membersEnd(List<Rule> own) {
        final int group = groupEnd(own);
        return group > 0
                ? group
                : last(own, rule -> rule.is("include") || (rule.is("host") && rule.mayAdmit(memberRole)));
    }

    private int groupEnd(List<Rule> own) {
        return memberRole.equals(MEMBER_GROUP) ? last(own, rule -> rule.names(2).contains(MEMBER_GROUP)) : 0;
    }

    private static int last(List<Rule> rules, Predicate<Rule> matches) {
        return rules.stream().filter(matches).mapToInt(Rule::end).max().orElse(0);
    }

    /** Why the members or the local superuser would depend on the lines of the cluster; empty if they would not. */
    Optional<String> dependence(List<String> file, String shared) {
        final List<Rule> own = parse(own(file));
        final List<Rule> wanted = parse(shared.lines().toList());
        if (membersEnd(own) == 0) {
            return Optional.of("its own lines in pg_hba.conf do not admit the members; add such a line");
        }
        if (superuserEnd(own) == 0
                && Stream.concat(parse(file).stream(), wanted.stream()).anyMatch(rule -> rule.is("local"))) {
            return Optional.of("its own lines in pg_hba.conf do not admit a local superuser; add such a line");
        }
        return wanted.stream()
                .filter(rule -> groupEnd(own) == 0
                        && rule.is("host")
                        && rule.mayMatch(1, "replication")
                        && rule.mayAdmit(memberRole))
                .findFirst()
                .map(rule -> "line " + rule.end()
                        + " could admit the members, whose lines belong in the file of each server; name another role");
    }

    /** The same for {@code pg_ident.conf}: their lines can name a map, whose entries must then remain. */
    Optional<String> lostMapping(List<String> hba, List<String> ident, String shared) {
        final List<Rule> own = parse(own(hba));
        final int end = protectedEnd(own);
        final Set<String> options = own.stream()
                .filter(rule -> rule.end() <= end)
                .flatMap(rule -> rule.fields().stream())
                .map(field -> field.replace("\"", ""))
                .collect(Collectors.toSet());
        final List<String> remaining = all(ident(ident, shared)).lines().toList();
        return parse(ident).stream()
                .filter(entry -> options.contains("map=" + entry.fields().get(0).replace("\"", "")))
                .map(Rule::text)
                .filter(entry -> !remaining.contains(entry))
                .findFirst()
                .map(entry -> "the members or the local superuser may need the entry \"" + entry
                        + "\"; first add it to the own lines in pg_ident.conf of each server");
    }

    /** Whether an own line rejects certain clients, but follows those of the cluster. */
    boolean overridesRejection(List<String> file, String shared) {
        final List<Rule> own = parse(own(file));
        final int position = position(file, protectedEnd(own));
        return !shared.isEmpty()
                && own.stream()
                        .anyMatch(rule -> rule.end() > position
                                && rule.rejects()
                                && !rule.text().matches("\\w+ all all( all| \\S+/0)? reject"));
    }

    /** The numbers of own lines that apply to all roles, and precede a line of the cluster with the same type. */
    List<Integer> preceding(List<String> file, String shared) {
        final List<Rule> own = parse(own(file));
        final List<Rule> wanted = parse(shared.lines().toList());
        final int position = position(file, protectedEnd(own));
        return own.stream()
                .filter(rule -> rule.end() <= position
                        && rule.names(2).contains("all")
                        && !rule.names(1).equals(List.of("replication"))
                        && wanted.stream().anyMatch(other -> other.is("local") == rule.is("local")))
                .map(Rule::end)
                .toList();
    }
}
