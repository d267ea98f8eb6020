package org.pgraft.database.lostmajority;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Decides whether a recovery is needed, and chooses its founder: the survivor with the most WAL, and then with the
 * latest Raft log. Without failover, only the log counts. Immutable.
 *
 * @param members the ids of all members
 * @param found the members that have responded. A server with an empty directory is not one of them
 * @param state the last one that the asking member knows
 * @param names the names of the nodes
 */
public record Survivors(
        Rules rules,
        Set<Integer> members,
        Map<Integer, Survivor> found,
        FailoverState state,
        IntFunction<String> names) {
    private static final Comparator<Survivor> LOG = Comparator.comparingLong(
                    (Survivor survivor) -> survivor.log().term())
            .thenComparingLong(survivor -> survivor.log().index());

    /**
     * Returns the member that continues.
     *
     * @throws PgraftException if the cluster needs no recovery, or no survivor can become the primary
     */
    public Survivor founder() throws PgraftException {
        if (found.values().stream().anyMatch(Survivor::hasLeader) || hasMajority()) {
            throw notNeeded();
        }
        requireAllAsked();
        return found.values().stream()
                .filter(survivor -> survivor.obstacle().isEmpty())
                .max(byCountedWal()
                        .thenComparing(each -> !state.hasAbandoned(each.wal()))
                        .thenComparing(Survivor::wal)
                        .thenComparing(LOG)
                        .thenComparingInt(each -> -each.node()))
                .orElseThrow(() -> refused(
                        "no survivor can become the primary",
                        found.values().stream()
                                .map(each -> "Server \"" + names.apply(each.node()) + "\" " + each.obstacle() + ".")
                                .sorted()
                                .collect(Collectors.joining(" ")),
                        "Start a server that has the data. If its pgraft.failover_priority is 0, set a higher value,"
                                + " and restart it."));
    }

    /**
     * WAL of an abandoned branch does not count. An old generation can have reached a later timeline than the recovery
     * that has ended it. Otherwise, a timeline that the state does not know yet is later than all that it knows.
     */
    private Comparator<Survivor> byCountedWal() {
        return Comparator.comparing(Survivor::recovered)
                .thenComparing(each -> each.wal().epoch() > state.lastEpoch()
                        ? each.wal()
                        : new WalEnd(0, rules.countedWal(state, each.wal())));
    }

    static PgraftException notNeeded() {
        return refused(
                "a majority of the members responds, so there is nothing to recover",
                "",
                "Run pgraft status. Replace a lost machine with pgraft join --replace=NAME, or pgraft_replace_node().");
    }

    /** The longest log has the latest members and voters. */
    private Survivor latest() {
        return found.values().stream().max(LOG).orElseThrow();
    }

    /** Members that have joined while this node was down can have more WAL, or a majority. */
    private void requireAllAsked() throws PgraftException {
        if (!members.containsAll(latest().members())) {
            final String name = names.apply(latest().node());
            throw refused(
                    "this server does not know all members",
                    "Server \"" + name + "\" knows members that have joined later.",
                    "Run the command on " + name + " or on one of these members. If only a witness knows them, and"
                            + " they are lost, stop the witness, and repeat the command.");
        }
    }

    private boolean hasMajority() {
        final List<Set<Integer>> configurations = latest().configurations();
        return !configurations.isEmpty()
                && configurations.stream()
                        .allMatch(voters ->
                                voters.stream().filter(found::containsKey).count() > voters.size() / 2);
    }

    /** The latest epoch that any survivor knows. */
    public long latestEpoch() {
        return found.values().stream()
                .mapToLong(each -> Math.max(each.epoch(), each.wal().epoch()))
                .max()
                .orElse(0);
    }

    /** The rows of {@code pgraft_survivors()}. */
    public List<NamedRow> rows() throws PgraftException {
        final Survivor founder = founder();
        return members.stream().sorted().map(node -> row(node, founder)).toList();
    }

    private NamedRow row(int node, Survivor founder) {
        final Survivor survivor = found.get(node);
        final NamedRow row = new NamedRow()
                .value("name", names.apply(node))
                .text("site", state.orders().sites().of(node))
                .value("state", survivor == null ? "lost" : node == founder.node() ? "chosen" : "survivor");
        if (survivor == null) {
            return row;
        }
        if (!survivor.wal().equals(WalEnd.EMPTY)) {
            row.value("timeline", survivor.wal().epoch())
                    .value("lsn", WalEnd.lsn(survivor.wal().position()));
        }
        return row.value("revision", survivor.revision())
                .text("warning", node == founder.node() ? risks(founder) : loses(survivor, founder));
    }

    private String risks(Survivor founder) {
        final String archive = founder.archived().kind() == ArchivedWal.Kind.SILENT
                ? "the WAL archive has not answered, and may have more WAL. Check restore_command there, and repeat"
                        + " the command"
                : founder.archived()
                        .ahead(names.apply(founder.node()))
                        .map(Obstacle::text)
                        .orElse("");
        return Stream.of(unprotected(founder.node()), archive)
                .filter(text -> !text.isEmpty())
                .collect(Collectors.joining("; "));
    }

    /** What only this survivor has. */
    private String loses(Survivor survivor, Survivor founder) {
        final List<String> warnings = new ArrayList<>();
        if (survivor.revision() > founder.revision()) {
            warnings.add("has later changes of keys, which are lost");
        }
        if (byCountedWal().compare(survivor, founder) > 0) {
            warnings.add("has more WAL, but " + survivor.obstacle() + ". To keep it, correct this, restart "
                    + names.apply(survivor.node()) + ", and repeat the command");
        } else if (!survivor.replayed() && !survivor.wal().equals(WalEnd.EMPTY)) {
            warnings.add("may have more WAL than it has replayed. Wait, or end its delay, and repeat the command");
        } else if (founder.archived().kind() == ArchivedWal.Kind.SILENT
                && byCountedWal().compare(survivor, founder) == 0) {
            // The archive can fail on one machine only.
            survivor.archived().ahead(names.apply(survivor.node())).ifPresent(ahead -> warnings.add(ahead.text()));
        }
        return String.join("; ", warnings);
    }

    /** See {@code ColdStart}: other sites ask a majority of this one, unless it is read-only. */
    private String unprotected(int founder) {
        final Sites sites = state.orders().sites();
        final String site = sites.of(founder);
        final Set<Integer> there = sites.members(site);
        final String result = ", so the lost members can elect a primary after their next start without asking it";
        if (sites.all().size() < 2) {
            return "";
        }
        if (sites.isReadOnly(site)) {
            return "its site is read-only" + result;
        }
        return there.stream().filter(found::containsKey).count() > there.size() / 2
                ? ""
                : "most members of its site do not respond" + result;
    }
}
