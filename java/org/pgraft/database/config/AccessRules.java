package org.pgraft.database.config;

import static org.pgraft.shared.postgres.AccessRule.DATABASE;
import static org.pgraft.shared.postgres.AccessRule.USER;
import static org.pgraft.shared.postgres.AccessRule.parse;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.postgres.AccessRule;
import org.pgraft.shared.postgres.Sharing;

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

    /** Removes indentation and empty lines, and refuses lines that could not have a mark. */
    static String normalize(String file, String text) throws PgraftException {
        final List<String> lines = text.lines()
                .map(line -> AccessRule.unmarked(line).strip())
                .filter(line -> !line.isEmpty())
                .toList();
        for (String line : lines) {
            if (line.endsWith("\\")
                    || line.replaceAll("\"[^\"]*\"|#.*", "").contains("\"")
                    || parse(List.of(line)).stream().anyMatch(AccessRule::isInclude)) {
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
                .filter(AccessRule::isMarked)
                .map(AccessRule::unmarked)
                .collect(Collectors.joining("\n"));
    }

    /** All rules of a file, without comments. */
    static String all(List<String> file) {
        return parse(file).stream().map(AccessRule::text).distinct().collect(Collectors.joining("\n"));
    }

    /** Returns {@code pg_ident.conf} with other lines of the cluster. */
    static List<String> ident(List<String> file, String shared) {
        return insert(file, shared, 0);
    }

    /** Returns {@code pg_hba.conf} with other lines of the cluster. */
    List<String> hba(List<String> file, String shared) {
        return insert(file, shared, protectedEnd(parse(own(file))));
    }

    private static List<String> insert(List<String> file, String shared, int earliest) {
        if (shared(file).equals(shared) && marked(file).allMatch(line -> line >= earliest)) {
            return file;
        }
        final List<String> lines = new ArrayList<>(own(file));
        lines.addAll(
                position(file, earliest),
                shared.lines().map(line -> line + Sharing.MARK).toList());
        return lines;
    }

    private static List<String> own(List<String> file) {
        return file.stream().filter(line -> !AccessRule.isMarked(line)).toList();
    }

    private static IntStream marked(List<String> file) {
        return IntStream.range(0, file.size()).filter(i -> AccessRule.isMarked(file.get(i)));
    }

    /** Lines that the operator has put before one of the cluster keep their precedence. */
    private static int position(List<String> file, int earliest) {
        return Math.max(
                earliest, own(file.subList(0, marked(file).max().orElse(0))).size());
    }

    /** The number of own lines that must stay first. */
    private int protectedEnd(List<AccessRule> own) {
        return 1 + Math.max(AccessRule.lastForSuperuser(own, systemUser), lastForMembers(own));
    }

    private int lastForMembers(List<AccessRule> own) {
        if (lastForGroup(own) >= 0) {
            return lastForGroup(own);
        }
        // The members never reach a line whose connections an earlier one matches for their role.
        final Set<List<String>> matched = new HashSet<>();
        int last = -1;
        for (AccessRule rule : own) {
            final List<String> connections = IntStream.range(0, rule.fields().size())
                    .filter(field -> field != USER)
                    .mapToObj(rule::field)
                    .toList();
            if (rule.isInclude() || (mayAdmitMembers(rule) && !matched.contains(connections))) {
                last = rule.index();
            }
            if (rule.names(USER, memberRole)) {
                matched.add(connections);
            }
        }
        return last;
    }

    private int lastForGroup(List<AccessRule> own) {
        return memberRole.equals(MEMBER_GROUP) ? AccessRule.lastOwn(own, rule -> rule.names(USER, MEMBER_GROUP)) : -1;
    }

    private boolean mayAdmitMembers(AccessRule rule) {
        return !rule.isLocal()
                && !rule.rejects()
                && (memberRole.isEmpty() || rule.mayName(USER, "all") || rule.mayName(USER, memberRole));
    }

    /** Why the members or the local superuser would depend on the lines of the cluster; empty if they would not. */
    Optional<String> dependence(List<String> file, String shared) {
        final List<AccessRule> own = parse(own(file));
        final List<AccessRule> wanted = parse(shared.lines().toList());
        if (lastForMembers(own) < 0) {
            return Optional.of("its own lines in pg_hba.conf do not admit the members; add such a line");
        }
        if (AccessRule.lastForSuperuser(own, systemUser) < 0
                && Stream.concat(parse(file).stream(), wanted.stream()).anyMatch(AccessRule::isLocal)) {
            return Optional.of("its own lines in pg_hba.conf do not admit a local superuser; add such a line");
        }
        return wanted.stream()
                .filter(rule -> rule.mayName(DATABASE, "replication") && mayAdmitMembers(rule) && lastForGroup(own) < 0)
                .findFirst()
                .map(rule -> "line " + (rule.index() + 1)
                        + " could admit the members, whose lines belong in the file of each server; name another role");
    }

    /** The same for {@code pg_ident.conf}: their lines can name a map, whose entries must then remain. */
    Optional<String> lostMapping(List<String> hba, List<String> ident, String shared) {
        final List<AccessRule> own = parse(own(hba));
        final int end = protectedEnd(own);
        final Set<String> remaining = all(ident(ident, shared)).lines().collect(Collectors.toSet());
        return parse(ident).stream()
                .filter(entry -> !remaining.contains(entry.text())
                        && own.stream().anyMatch(rule -> rule.index() < end && rule.uses(entry)))
                .findFirst()
                .map(entry -> "the members or the local superuser may need the entry \"" + entry.text()
                        + "\"; first add it to the own lines in pg_ident.conf of each server");
    }

    /** Whether an own line rejects certain clients, but follows those of the cluster. */
    boolean overridesRejection(List<String> file, String shared) {
        final List<AccessRule> own = parse(own(file));
        final int position = position(file, protectedEnd(own));
        return !shared.isEmpty()
                && own.stream()
                        .anyMatch(rule -> rule.index() >= position
                                && rule.rejects()
                                && !rule.text().matches("\\w+ all all( all| \\S+/0)? reject"));
    }

    /** The numbers of own lines that apply to all roles, and precede a line of the cluster with the same type. */
    List<Integer> preceding(List<String> file, String shared) {
        final List<AccessRule> own = parse(own(file));
        final List<AccessRule> wanted = parse(shared.lines().toList());
        final int position = position(file, protectedEnd(own));
        return own.stream()
                .filter(rule -> rule.index() < position
                        && rule.names(USER, "all")
                        && !rule.field(DATABASE).equals("replication")
                        && wanted.stream().anyMatch(other -> other.isLocal() == rule.isLocal()))
                .map(rule -> rule.index() + 1)
                .toList();
    }
}
