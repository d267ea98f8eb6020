package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import org.pgraft.database.health.Activity;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.SiteReport;
import org.pgraft.shared.postgres.WalEnd;

/** A machine of a {@link SiteSimulation}. */
final class SiteMachine {
    /** A generation of the cluster, with its own Raft group. */
    static final class Generation {
        final long id;
        final Set<Integer> voters = new HashSet<>();
        final Set<Integer> removed = new HashSet<>();
        FailoverState state;
        List<Long> acknowledged = List.of();

        Generation(long id, FailoverState state, Set<Integer> voters) {
            this.id = id;
            this.state = state;
            this.voters.addAll(voters);
        }
    }

    /** Files that a copy has replaced, and the end of the WAL in the name of their folder. */
    record Replaced(List<Long> wal, WalEnd end) {}

    final SimulatedServer server;
    final String site;
    final List<Replaced> replaced = new ArrayList<>();
    Generation generation;
    long previous;

    /** The removals that it has applied, by directory. */
    final Set<UUID> knownRemoved = new HashSet<>();

    /** Machines reach each other if they are in the same part of the network. */
    int part;

    boolean slow;
    boolean cold;
    boolean copied;
    Activity activity = Activity.STARTING;

    /** Whether {@link SimulatedServer#seen} belongs to its present generation. */
    boolean current = true;

    SiteMachine(int node, String site) {
        this.server = new SimulatedServer(node, 100);
        this.site = site;
    }

    int node() {
        return server.node;
    }

    static UUID directory(int node) {
        return new UUID(0, node);
    }

    boolean isRemoved() {
        return generation.removed.contains(node());
    }

    void learnRemovals() {
        generation.removed.forEach(node -> knownRemoved.add(directory(node)));
    }

    boolean reaches(SiteMachine other) {
        return !server.off && !other.server.off && part == other.part;
    }

    void restart() {
        server.restart();
        cold = true;
        activity = Activity.STARTING;
    }

    /** Only the engine restarts. The server stops streaming, and has no lease. */
    void enter(Generation next) {
        previous = generation.id;
        generation = next;
        knownRemoved.clear();
        current = false;
        copied = false;
        cold = true;
        server.follows = 0;
        server.receiving = false;
        activity = Activity.STARTING;
    }

    ServerReport report(Set<Integer> members) {
        final ServerReport plain = server.report();
        final Map<Integer, Boolean> connections =
                members.stream().collect(Collectors.toMap(node -> node, node -> true));
        final ServerReport.Member member =
                plain.member().with(new SiteReport(site, false, true, cold, true, true, 0, false, connections));
        return new ServerReport(
                generation.voters.contains(node()) ? member : member.asLearner(),
                plain.data(),
                plain.role(),
                plain.candidacy(),
                plain.end(),
                plain.upstream(),
                plain.serving(),
                activity.condition(),
                plain.flushed(),
                "");
    }

    @Override
    public String toString() {
        return server + " at " + site + ", generation " + generation.id + (server.off ? ", off" : ", part " + part);
    }
}
