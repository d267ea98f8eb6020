package org.pgraft.shared.postgres;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A rule in {@code pg_hba.conf}, or an entry in {@code pg_ident.conf}. PostgreSQL checks its syntax. The engine and the
 * program pgraft both use this. Immutable.
 *
 * @param index of its last line in the file, from 0
 * @param line its text, with the comment
 */
public record AccessRule(int index, String line, List<String> fields) {
    /** The numbers of fields in {@code pg_hba.conf}. */
    public static final int DATABASE = 1;

    public static final int USER = 2;

    private static final Pattern FIELD = Pattern.compile("\\G\\s*((?:\"[^\"]*+\"|,\\s*+|[^\\s\"#,]++)++)");

    /** Editors and other programs change white space. */
    private static final Pattern MARKED = Pattern.compile(Sharing.MARK.strip().replace(" ", "\\s*") + "\\s*$");

    /** The rules in the lines of a file. */
    public static List<AccessRule> parse(List<String> lines) {
        final List<AccessRule> rules = new ArrayList<>();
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
                rules.add(new AccessRule(i, line.toString(), fields));
            }
            line.setLength(0);
        }
        return rules;
    }

    /** Whether a line has the mark of the cluster. */
    public static boolean isMarked(String line) {
        return MARKED.matcher(line).find();
    }

    /** A line without this mark. */
    public static String unmarked(String line) {
        return isMarked(line) ? MARKED.matcher(line).replaceFirst("").strip() : line;
    }

    /** The index of the server's last own rule with a property; -1 if there is none. */
    public static int lastOwn(List<AccessRule> rules, Predicate<AccessRule> condition) {
        return rules.stream()
                .filter(rule -> !rule.isShared() && condition.test(rule))
                .mapToInt(AccessRule::index)
                .max()
                .orElse(-1);
    }

    /** The index of the last own rule that the local superuser can need; -1 if there is none. */
    public static int lastForSuperuser(List<AccessRule> rules, String systemUser) {
        return rules.stream()
                .filter(rule -> !rule.isShared()
                        && rule.isLocal()
                        && rule.names(DATABASE, "all")
                        && Stream.of("all", "postgres", systemUser).anyMatch(name -> rule.names(USER, name)))
                .findFirst()
                .map(AccessRule::index)
                .orElse(lastOwn(rules, rule -> rule.isLocal() || rule.isInclude()));
    }

    /** Its fields, separated by single spaces. */
    public String text() {
        return String.join(" ", fields);
    }

    /** Empty if it has fewer fields. */
    public String field(int number) {
        return number < fields.size() ? fields.get(number) : "";
    }

    /** Whether the list in a field contains a name or keyword. */
    public boolean names(int field, String name) {
        return list(field).contains(name);
    }

    /** The same, but groups, files and regular expressions can stand for any name. */
    public boolean mayName(int field, String name) {
        return list(field).stream()
                .map(each -> each.replace("\"", ""))
                .anyMatch(each -> each.equals(name) || each.matches("[+@/].*"));
    }

    private List<String> list(int field) {
        return List.of(field(field).split(",\\s*", -1));
    }

    /** Whether it uses the map to which an entry of {@code pg_ident.conf} belongs. */
    public boolean uses(AccessRule entry) {
        return fields.stream()
                .map(field -> field.replace("\"", ""))
                .anyMatch(("map=" + entry.field(0).replace("\"", ""))::equals);
    }

    public boolean isShared() {
        return isMarked(line);
    }

    public boolean isLocal() {
        return field(0).equals("local");
    }

    public boolean isInclude() {
        return field(0).matches("\"?include(_dir|_if_exists)?\"?");
    }

    public boolean rejects() {
        return fields.getLast().equals("reject");
    }
}
