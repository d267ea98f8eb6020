package org.pgraft.database.failover;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.SlotName;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The primary's part of failover: it chooses the standbys that count for commits, and admits clients.
 *
 * <p>Not thread-safe; the thread of {@link FailoverService}.
 */
final class FailoverPrimary {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverPrimary.class);

    /** After this time, operators learn why clients are not admitted. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A standby that lacks more WAL than this would delay commits if it counted. */
    private static final long LAG_BYTES_MAX = 32L << 20;

    /** An election would take long if a server had to replay more WAL than this. */
    private static final long REPLAY_BYTES_MAX = 256L << 20;

    /** A name that no standby has, so commits wait. */
    private static final String NO_STANDBY = "pgraft_none";

    private static final Condition NOT_ARCHIVED = new Condition(
            ServerState.RUNNING,
            new Obstacle(
                    "its WAL cannot be archived; see pg_stat_archiver",
                    "The server log of {server} has the error of archive_command. Remove the cause before the disk of"
                            + " {server} is full."));

    private static final String START_STANDBYS =
            "Start the standbys. If they run, SELECT * FROM pgraft.failover_status shows why they do not stream.";

    private static final Obstacle NOT_CONFIRMED = new Obstacle(
            "clients wait until enough standbys have received the end of this server's recovery", START_STANDBYS);

    private static final String STRICT = " wait for more standbys, because pgraft.durability is \"strict\"";
    private static final String USE_QUORUM = "set pgraft.durability = quorum on all servers, and restart {server}.";

    private final FailoverSettings settings;
    private final PostgresServer server;
    private final IntFunction<String> names;
    private final BootClock clock;
    private final Rules rules;
    private final PrimaryQuorum quorums;

    /** The last known priority of each member. */
    private final Map<Integer, Integer> priorities = new HashMap<>();

    private long epoch;
    private long epochNanos;

    /** The version that the last proposed change creates. */
    private long proposed;

    /** On how many standbys the last commits had to be. */
    private int copies;

    private Obstacle obstacle = Obstacle.NONE;

    /** @param names the names of the nodes */
    FailoverPrimary(
            FailoverSettings settings, PostgresServer server, Rules rules, IntFunction<String> names, BootClock clock) {
        this.settings = settings;
        this.server = server;
        this.names = names;
        this.clock = clock;
        this.rules = rules;
        this.quorums = new PrimaryQuorum(rules);
    }

    /**
     * Remembers the priorities of members that can stop to respond. Every server does so, because it can become the
     * primary.
     */
    void see(LeaderView view) {
        view.servers().forEach((node, known) -> priorities.put(node, known.priority()));
    }

    /** Whether a member is known to have no copy of the data. */
    boolean isWitness(int node) {
        return priorities.getOrDefault(node, 0) == FailoverSettings.WITNESS;
    }

    /**
     * Called while this server is being promoted. Its processes take over the quorum meanwhile, so clients wait less.
     */
    void prepare(FailoverState state, int self, Set<Integer> members) {
        final CommitQuorum first = quorums.first(state, self);
        server.countBy(first, standbyNames(first, copiesMin(state, members), self));
    }

    /**
     * With strict durability, commits wait until a majority of all members that can count have them. If only this
     * server can count, they wait too, because the only copy could be lost.
     */
    private int copiesMin(FailoverState state, Set<Integer> voters) {
        // After a switch, the old site keeps its votes until it no longer counts.
        final Set<Integer> members =
                voters.stream().filter(node -> !state.isPassive(node)).collect(Collectors.toSet());
        return settings.strict() && members.size() > 1 ? Math.max(1, candidates(members) / 2) : 0;
    }

    /** The number of members that can become the primary, including those whose priority is not known. */
    private int candidates(Set<Integer> members) {
        return (int) members.stream()
                .filter(node -> !priorities.containsKey(node) || rules.mayLead(priorities.get(node)))
                .count();
    }

    /**
     * Ends the wait of sessions for the renewal of an expired lease, if the silent members can elect a leader without
     * this node. That leader replaces this server, unless failover is paused.
     *
     * @param silent the members that do not respond
     */
    void checkConnection(FailoverState state, Set<Integer> members, Set<Integer> silent) {
        if (silent.stream().filter(members::contains).count() > members.size() / 2
                && !state.orders().paused()) {
            server.giveUpLease(clock.nanos());
        }
    }

    /**
     * Takes the next step.
     *
     * @param own the report of this server, which is the primary of the current epoch
     * @return the change of the replicated state to propose
     */
    Optional<FailoverState> next(FailoverState state, ServerReport own, LeaderView seen, Set<Integer> members) {
        final long now = clock.nanos();
        if (epoch != state.epoch()) {
            epoch = state.epoch();
            epochNanos = now;
            // Before this engine has started, an earlier one can have proposed a change.
            proposed = own.serving().admitted() || settings.strict() ? state.version() + 1 : 0;
        }
        if (!rules.knowsQuorums(state.version(), proposed)) {
            return Optional.of(state.renewed());
        }
        if (state.orders().mode() == Orders.Mode.RESUMING && server.isGuarded()) {
            return Optional.of(state.withOrders(state.orders().withMode(Orders.Mode.ACTIVE)));
        }
        final long lossMax = lossMax(state);
        if (!rules.mayServe(state.lossMax(), lossMax)) {
            return Optional.of(state.withLossMax(lossMax));
        }
        final int copiesMin = copiesMin(state, members);
        final PrimaryQuorum.Counting counting = server.counting();
        final PrimaryQuorum.Step step = quorums.next(state, own, counting, standbys(state, own, seen, now), copiesMin);
        server.countBy(step.countBy(), standbyNames(step.countBy(), copiesMin, own.node()));
        reportCopies(Math.max(step.countBy().copies(), copiesMin));
        if (step.admit()) {
            server.admit(state.epoch());
        }
        final boolean admitted = step.admit() || own.serving().admitted();
        final boolean fewStandbys = counting.since() != PrimaryQuorum.Counting.PENDING
                && step.countBy().servers().size() <= copiesMin;
        if (fewStandbys) {
            final String waits = (admitted ? "commits" : "clients") + STRICT;
            report(
                    candidates(members) > 1
                            ? new Obstacle(waits, START_STANDBYS + " If you cannot wait for them, " + USE_QUORUM)
                            : new Obstacle(
                                    waits + ", but no other server can become the primary",
                                    "Set pgraft.failover_priority above 0 on a standby, and restart it, or add a"
                                            + " server. Otherwise, "
                                            + USE_QUORUM));
        } else {
            report(admitted || now - epochNanos < PATIENCE_NANOS ? Obstacle.NONE : NOT_CONFIRMED);
        }
        return step.change();
    }

    /** After a switchover or a normal shutdown, only a server that has everything may take over. */
    private long lossMax(FailoverState state) {
        final boolean waits = settings.lossMax() == FailoverSettings.NO_LOSS;
        return waits || (state.orders().successor() == 0 && !server.isStopping()) ? settings.lossMax() : 0;
    }

    /** Called when a change was proposed. It can be applied until the state has its version. */
    void proposed(FailoverState change) {
        proposed = change.version();
    }

    /** Whether the primary works normally, waits for standbys, or cannot archive its WAL. */
    Condition condition() {
        if (!obstacle.isNone()) {
            return new Condition(ServerState.WAITING, obstacle);
        }
        return server.hasArchivingFailed() ? NOT_ARCHIVED : Activity.RUNNING.condition();
    }

    private void reportCopies(int now) {
        if (now == 0 && copies > 0 && settings.lossMax() == FailoverSettings.NO_LOSS) {
            LOG.warn("new commits are only on this server, because no standby is up to date");
        }
        copies = now;
    }

    private void report(Obstacle found) {
        if (!found.equals(obstacle) && !found.isNone()) {
            LOG.warn("{}", found.cause());
        }
        obstacle = found;
    }

    /** The standbys that shall count. Those of the recorded quorums have some time to connect to a new primary. */
    private Set<Integer> standbys(FailoverState state, ServerReport own, LeaderView seen, long now) {
        if (settings.lossMax() != FailoverSettings.NO_LOSS) {
            return Set.of();
        }
        final long timeout = TimeUnit.MILLISECONDS.toNanos(settings.standbyTimeoutMillis());
        final Set<Integer> counted = new HashSet<>();
        state.quorums().forEach(quorum -> counted.addAll(quorum.servers()));
        final int replaced = state.replaced();
        // If nobody else can confirm commits, clients need not wait for the server that has just failed.
        final boolean alone = !seen.servers().containsKey(replaced)
                && counted.stream().allMatch(node -> node == own.node() || node == replaced);
        final Set<Integer> standbys = new HashSet<>(!alone && now - epochNanos < timeout ? counted : Set.of());
        // Such a server cannot connect, and its files are not replaced while it counts.
        standbys.removeIf(node ->
                seen.servers().containsKey(node) && seen.servers().get(node).diverged());
        own.serving().standbys().forEach((node, standby) -> {
            final LeaderView.Server known = seen.servers().get(node);
            // A new Raft leader does not know the other servers yet.
            final boolean suitable =
                    known == null ? counted.contains(node) : rules.mayJoinQuorum(known.promotable(), known.priority());
            final boolean current = counted.contains(node) || own.end().position() - standby.flushed() < LAG_BYTES_MAX;
            if (standby.flushed() > 0 && now - standby.heardNanos() < timeout && suitable && current) {
                standbys.add(node);
            }
        });
        standbys.removeAll(state.orders().copies());
        standbys.removeIf(state::isPassive);
        standbys.remove(own.node());
        // Without one server of an odd number, commits are on as many servers as with it.
        if (standbys.size() % 2 == 0) {
            leastReady(standbys, counted, own, seen).ifPresent(standbys::remove);
        }
        return Collections.unmodifiableSet(standbys);
    }

    /**
     * The standby for whose replay an election would have to wait for long, for example because a user has paused it,
     * or for ever, because its disk or its replay hangs.
     */
    private static Optional<Integer> leastReady(
            Set<Integer> standbys, Set<Integer> counted, ServerReport own, LeaderView seen) {
        final Predicate<Integer> faulty = node ->
                seen.servers().containsKey(node) && seen.servers().get(node).faulty();
        final ToLongFunction<Integer> behind = node -> seen.servers().containsKey(node)
                ? own.end().position() - seen.servers().get(node).end()
                : 0;
        return standbys.stream()
                .filter(node -> faulty.test(node)
                        || behind.applyAsLong(node)
                                > (counted.contains(node) ? REPLAY_BYTES_MAX : REPLAY_BYTES_MAX / 2))
                .max(Comparator.comparing(faulty::test)
                        .thenComparing(node -> !counted.contains(node))
                        .thenComparingLong(behind));
    }

    /** The value of {@code synchronous_standby_names}. */
    private String standbyNames(CommitQuorum quorum, int copiesMin, int self) {
        final int copies = Math.max(quorum.copies(), copiesMin);
        if (copies == 0) {
            return "";
        }
        final String standbys = quorum.servers().stream()
                .filter(node -> node != self)
                .sorted()
                .map(node -> SlotName.of(node, names.apply(node)))
                .collect(Collectors.joining(", "));
        return "ANY " + copies + " (" + (standbys.isEmpty() ? NO_STANDBY : standbys) + ")";
    }
}
