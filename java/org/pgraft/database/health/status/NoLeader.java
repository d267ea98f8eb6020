package org.pgraft.database.health.status;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.runtime.Errors;

/** Explains to operators why no Raft leader answers this server. Without one, there is no primary. Stateless. */
public final class NoLeader {
    private static final String LOST_MAJORITY =
            "If a majority of the members is lost for good, run pgraft recover on a survivor.";

    private static final Obstacle NO_MEMBER = new Obstacle(
            "this server is not a member of a cluster yet",
            "If it has just started, wait. If pgraft join was interrupted, repeat it. Otherwise run"
                    + " pgraft_add_node() on a member, or pgraft_replace_node() if this server was a member before.");

    /** For a server that was removed while it ran. */
    public static final Obstacle REMOVED = new Obstacle(
            "this server was removed from the cluster",
            "To use it alone, remove pgraft from shared_preload_libraries, and restart it. " + Errors.ADD_REMOVED_NODE);

    private NoLeader() {}

    /**
     * Returns the reason.
     *
     * @param leader the leader that this server knows, 0 for none
     * @param silent why members do not respond to this server, by node; {@link Obstacle#NONE} if unknown
     * @param members number of members; 0 if this server is none, and waits for a cluster
     * @param names the names of the nodes
     */
    public static Obstacle explain(int leader, Map<Integer, Obstacle> silent, int members, IntFunction<String> names) {
        if (members == 0) {
            return NO_MEMBER;
        }
        if (leader != 0) {
            final String name = names.apply(leader);
            return new Obstacle(
                    "the leader, " + name + ", does not respond",
                    "Wait until there is another leader. If this takes longer than a minute, check the server log of "
                            + name + ", and that no firewall blocks the peer port (pgraft.port) between the servers.");
        }
        final String cause = "the cluster has no leader, or this server does not reach it";
        if (silent.isEmpty()) {
            return new Obstacle(
                    cause,
                    "Wait for the election. If this takes longer than a minute, check the disks and the server logs of"
                            + " the members.");
        }
        final List<String> all =
                silent.keySet().stream().sorted().map(names::apply).toList();
        final Map<Obstacle, String> byReason = new LinkedHashMap<>();
        new TreeMap<>(silent)
                .forEach((node, reason) ->
                        byReason.merge(reason, names.apply(node), (first, name) -> first + ", " + name));
        final String reasons = byReason.entrySet().stream()
                .map(group -> group.getValue()
                        + (group.getKey().isNone() ? "" : ": " + group.getKey().cause()))
                .collect(Collectors.joining("; "));
        final String hints = byReason.keySet().stream()
                .map(Obstacle::hint)
                .filter(hint -> !hint.isEmpty())
                .distinct()
                .collect(Collectors.joining(" "));
        // This server votes, too.
        final int needed = members / 2 + 1 - (members - silent.size());
        return new Obstacle(
                cause + "; no response from " + reasons,
                (needed <= 0
                                ? "The others are a majority, so wait for the election."
                                : "Start PostgreSQL on " + some(needed, all) + ".")
                        + (hints.isEmpty() ? "" : " " + hints)
                        + (needed <= 0 ? "" : " " + LOST_MAJORITY));
    }

    private static String some(int needed, List<String> servers) {
        return needed == 1
                ? String.join(" or ", servers)
                : (needed < servers.size() ? needed + " of these: " : "") + String.join(", ", servers);
    }
}
