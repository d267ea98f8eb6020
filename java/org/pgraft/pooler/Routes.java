package org.pgraft.pooler;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.pgraft.pooler.ServerView.State;

/**
 * Decides which server receives writes, and which one reads. An empty list of servers means that clients must wait. No
 * list at all means that the agent does not know enough yet: its start must not disturb a PgBouncer that works, nor
 * resume one that is paused.
 *
 * <p>No I/O, and the time is a parameter. Not thread-safe.
 */
final class Routes {
    /** After this time, there can be a new primary that the agent does not reach. */
    private static final long CLOSED_NANOS_MAX = TimeUnit.MINUTES.toNanos(2);

    /** The WAL position of the primary at a time. */
    private record Position(long nanos, long timeline, long lsn) {}

    private static final ServerView UNUSABLE = ServerView.withoutAnswer(State.UNREACHABLE);

    private final KnownCluster cluster;

    /** Has an entry for each contact, in the order of {@link KnownCluster#addresses}. */
    private Map<Address, ServerView> views = new LinkedHashMap<>();

    private final Deque<Position> positions = new ArrayDeque<>();

    /** The state in the last answer of each server, also if its connection has failed since. */
    private final Map<Address, State> answered = new HashMap<>();

    private final long maxLagNanos;
    private final int choice;

    private Address lastPrimary;

    /** The answer with which the last primary has closed, and its time; null if it has not. */
    private ServerView closed;

    private long closedNanos;

    /** @param choice which of the usable standbys gets the reads, modulo their number */
    Routes(KnownCluster cluster, long maxLagNanos, int choice) {
        this.cluster = cluster;
        for (Address server : cluster.addresses()) {
            views.put(server, cluster.isDistrusted(server) ? UNUSABLE : ServerView.withoutAnswer(State.NOT_ASKED));
        }
        this.maxLagNanos = maxLagNanos;
        this.choice = choice;
    }

    /** The addresses that the agent must ask. A server that answers has only one. */
    Set<Address> contacts() {
        return views.keySet();
    }

    /** @param membership empty if the server has not answered, or does not know it yet */
    void see(Address server, ServerView answer, Optional<ReportedMembers> membership, long now) {
        if (!views.containsKey(server)) {
            return;
        }
        if (membership.isPresent() && cluster.see(server, membership.get(), answer.state() == State.PRIMARY)) {
            forgetGeneration();
        }
        if (answer.hasAnswered()) {
            answered.put(server, answer.state());
        }
        final boolean ignored = cluster.isDistrusted(server) || (answer.hasAnswered() && membership.isEmpty());
        views.put(server, ignored ? UNUSABLE : answer);
        if (!ignored && membership.isPresent()) {
            learn(server, membership.get());
        }
        if (views.values().iterator().next().state() != State.NOT_ASKED) {
            cluster.chooseSite();
        }
        seePosition(server, views.get(server), now);
        chooseContacts();
    }

    /**
     * The timelines and positions of different generations cannot be compared. The first answer of the current server
     * is still awaited, because it can show that the recovery is that of a removed node.
     */
    private void forgetGeneration() {
        views.replaceAll((server, view) -> view.state() == State.NOT_ASKED ? view : UNUSABLE);
        positions.clear();
        lastPrimary = null;
        closed = null;
    }

    /** From now on, a standby qualifies for reads only when it has replayed the next position of the primary. */
    void forgetPositions() {
        positions.clear();
    }

    /** A standby can have an outdated list. Without a primary, that list may be the only way to find the next one. */
    private void learn(Address server, ReportedMembers membership) {
        if (primary().isEmpty()) {
            cluster.addMembers(membership);
        } else if (primary().get().equals(server)) {
            cluster.replaceMembers(membership);
        }
    }

    private void chooseContacts() {
        final Map<Address, ServerView> before = views;
        views = new LinkedHashMap<>();
        for (Address server : cluster.addresses()) {
            if (workingAlias(server).isEmpty()) {
                views.put(server, before.getOrDefault(server, UNUSABLE));
            }
        }
        answered.keySet().retainAll(views.keySet());
    }

    /** The answer of the same server at one of the contacts. */
    private Optional<ServerView> workingAlias(Address server) {
        return views.keySet().stream()
                .filter(other -> cluster.isSameServer(server, other))
                .map(views::get)
                .filter(ServerView::hasAnswered)
                .findFirst();
    }

    private void seePosition(Address server, ServerView view, long now) {
        if (primary().equals(Optional.of(server))) {
            // After a restore, standbys with the old data seem to be ahead.
            positions.removeIf(position -> position.lsn() > view.lsn());
            positions.addLast(new Position(now, view.timeline(), view.lsn()));
        }
        if (view.state() == State.CLOSING && server.equals(lastPrimary)) {
            closed = view;
            closedNanos = now;
        }
        if (primary().isPresent()) {
            lastPrimary = primary().get();
            closed = null;
        }
        // A primary that has closed writes nothing more. So the standbys remain recent, for example during an upgrade.
        final boolean unchanged =
                closed != null && now - closedNanos < CLOSED_NANOS_MAX && latestTimeline() <= closed.timeline();
        positions.removeIf(position -> (unchanged ? closedNanos : now) - position.nanos() > maxLagNanos);
    }

    /**
     * The last answer of a primary that has lost its network is outdated as soon as another server has a later
     * timeline.
     */
    Optional<Address> primary() {
        final long latest = latestTimeline();
        return views.keySet().stream()
                .filter(server ->
                        state(server) == State.PRIMARY && views.get(server).timeline() == latest)
                .findFirst();
    }

    private long latestTimeline() {
        return views.values().stream().mapToLong(ServerView::timeline).max().orElseThrow();
    }

    State state(Address server) {
        return (views.containsKey(server)
                        ? views.get(server)
                        : workingAlias(server).orElse(UNUSABLE))
                .state();
    }

    /** @param current the servers that receive writes now, or did before the pause */
    Optional<List<Address>> forWrites(List<Address> current) {
        // Even if a primary has answered, because it can be the same server at another address.
        if (current.stream().anyMatch(server -> state(server) == State.NOT_ASKED)) {
            return Optional.empty();
        }
        if (primary().isPresent()) {
            return primary().map(List::of);
        }
        // A problem of the agent must not stop applications.
        return Optional.of(current.stream()
                .filter(server ->
                        state(server) == State.DENIED && answered.getOrDefault(server, State.PRIMARY) == State.PRIMARY)
                .toList());
    }

    /**
     * @param current the servers that receive reads now, or did before the pause
     * @param writes the result of {@link #forWrites}
     */
    Optional<List<Address>> forReads(List<Address> current, Optional<List<Address>> writes) {
        final boolean starting = views.keySet().stream().anyMatch(server -> state(server) == State.NOT_ASKED);
        if (starting
                && current.stream()
                        .map(this::state)
                        .allMatch(List.of(State.NOT_ASKED, State.PRIMARY, State.STANDBY)::contains)) {
            return Optional.empty();
        }
        final List<Address> recent =
                views.keySet().stream().filter(this::isRecentStandby).toList();
        final List<Address> near = recent.stream().filter(cluster::isAtOwnSite).toList();
        final boolean primaryIsNear = writes.orElse(List.of()).stream().anyMatch(cluster::isAtOwnSite);
        final List<Address> standbys = near.isEmpty() && !primaryIsNear ? recent : near;
        // With a list of hosts, PgBouncer would send a request to cancel a statement to the wrong one.
        return standbys.isEmpty() ? writes : Optional.of(List.of(standbys.get(Math.floorMod(choice, standbys.size()))));
    }

    /** Whether a standby has replayed what the primary had at some time within the maximum lag. */
    private boolean isRecentStandby(Address server) {
        return state(server) == State.STANDBY
                && cluster.isMember(server)
                && positions.stream()
                        .anyMatch(position ->
                                position.timeline() <= views.get(server).timeline()
                                        && position.lsn() <= views.get(server).lsn());
    }
}
