package org.pgraft.tool.setup;

import static org.pgraft.shared.postgres.AccessRule.DATABASE;
import static org.pgraft.shared.postgres.AccessRule.parse;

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
import org.pgraft.shared.postgres.AccessRule;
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
    private static final Pattern IPV4 = Pattern.compile("([1-9]\\d{0,2})(?:\\.\\d+){3}/(\\d{1,2})");

    private static boolean isDefault(AccessRule rule) {
        return !rule.isShared() && DEFAULT.matcher(rule.text()).matches();
    }

    private static List<String> method(AccessRule rule) {
        return rule.fields().stream().skip(rule.isLocal() ? 3 : 4).toList();
    }

    /** Whether a rule can give another answer to a connection that a default line matches. */
    private static boolean contradicts(AccessRule rule, AccessRule usual) {
        return rule.isLocal() == usual.isLocal()
                && !method(rule).equals(method(usual))
                && (usual.names(DATABASE, "replication")
                        ? rule.names(DATABASE, "replication")
                        : !rule.field(DATABASE).equals("replication"))
                && (rule.isLocal() || mayContain(rule.field(3), usual.field(3)));
    }

    private static boolean mayContain(String address, String loopback) {
        final Matcher network = IPV4.matcher(address);
        if (network.matches() && !network.group(1).equals("127") && Integer.parseInt(network.group(2)) >= 8) {
            return false;
        }
        return !address.contains("/") || address.contains(":") == loopback.contains(":");
    }

    /**
     * False if a rule needs another file or line, or has an unknown encoding. A part of the rules could admit more than
     * all of them.
     */
    boolean canShare() {
        return Stream.concat(hba.stream(), ident.stream()).noneMatch(line -> line.endsWith("\\"))
                && Stream.concat(parse(hba).stream(), parse(ident).stream())
                        .noneMatch(rule -> rule.isInclude()
                                || rule.text().matches("(?s)(.*[ ,])?@.*")
                                || ConfigFiles.decode(rule.text()).contains(ConfigFiles.UNREADABLE));
    }

    private int superuserLine() {
        return AccessRule.lastForSuperuser(parse(hba), systemUser);
    }

    /** The rules that can follow those for the members and the local superuser. */
    private List<AccessRule> movable() {
        final List<AccessRule> rules = parse(hba);
        final int members = AccessRule.lastOwn(rules, rule -> rule.names(AccessRule.USER, "+" + MemberRoles.GROUP));
        final int superuser = superuserLine();
        return rules.stream()
                .filter(rule ->
                        rule.isShared() || (rule.index() > members && (!rule.isLocal() || rule.index() > superuser)))
                .toList();
    }

    /** The rules for the cluster. Those of initdb are among them only if their place matters. */
    List<String> sharedRules() {
        final List<AccessRule> rules = movable();
        final int position = Math.max(superuserLine(), firstShared(rules));
        final Deque<AccessRule> shared = new ArrayDeque<>();
        for (int i = rules.size() - 1; i >= 0; i--) {
            final AccessRule rule = rules.get(i);
            if (!isDefault(rule)
                    || rule.index() < position
                    || shared.stream().anyMatch(later -> contradicts(later, rule))) {
                shared.addFirst(rule);
            }
        }
        return texts(shared);
    }

    List<String> sharedMaps() {
        return texts(parse(ident));
    }

    private static int firstShared(List<AccessRule> rules) {
        return rules.stream()
                .filter(AccessRule::isShared)
                .findFirst()
                .map(AccessRule::index)
                .orElse(-1);
    }

    private static List<String> texts(Collection<AccessRule> rules) {
        return rules.stream()
                .map(rule -> ConfigText.compact(ConfigFiles.decode(AccessRule.unmarked(rule.line()))))
                .distinct()
                .toList();
    }

    /** Removes own lines that repeat a line of the cluster. They would still apply after the cluster has dropped it. */
    AccessLines withoutCopies() {
        final List<AccessRule> rules = movable();
        final Set<String> shared = marked(rules);
        final int position = firstShared(rules);
        // A rule must not fall behind one that stays.
        final int staying = AccessRule.lastOwn(rules, rule -> rule.index() < position && !shared.contains(rule.text()));
        final List<String> remaining = without(
                hba,
                rules,
                rule -> shared.contains(rule.text())
                        && rule.index() > staying
                        && (!isDefault(rule) || rule.index() < position));
        // The local superuser can depend on a map.
        final List<AccessRule> own =
                parse(remaining).stream().filter(rule -> !rule.isShared()).toList();
        final Set<String> maps = marked(parse(ident));
        return new AccessLines(
                remaining,
                without(
                        ident,
                        parse(ident),
                        rule -> maps.contains(rule.text()) && own.stream().noneMatch(each -> each.uses(rule))),
                systemUser);
    }

    private static Set<String> marked(List<AccessRule> rules) {
        return rules.stream().filter(AccessRule::isShared).map(AccessRule::text).collect(Collectors.toSet());
    }

    private static List<String> without(List<String> lines, List<AccessRule> rules, Predicate<AccessRule> isCopy) {
        final Set<Integer> copies = rules.stream()
                .filter(rule -> !rule.isShared() && isCopy.test(rule))
                .map(AccessRule::index)
                .collect(Collectors.toSet());
        return IntStream.range(0, lines.size())
                .filter(i -> !copies.contains(i))
                .mapToObj(lines::get)
                .toList();
    }
}
