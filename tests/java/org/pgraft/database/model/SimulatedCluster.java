package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport.Role;

/** The servers of a simulation, and the commits that they must not lose. */
abstract class SimulatedCluster {
    final Rules rules;
    final Random random;
    final Map<Integer, SimulatedServer> servers = new HashMap<>();

    /** The latest state that is committed. */
    FailoverState state = FailoverState.INITIAL;

    List<Long> acknowledged = List.of();

    SimulatedCluster(Rules rules, Random random) {
        this.rules = rules;
        this.random = random;
    }

    void require(boolean holds, String guarantee) {
        if (!holds) {
            throw new Violation(guarantee + "; acknowledged " + acknowledged + "\n" + state + "\n" + servers.values());
        }
    }

    void endPromotion(SimulatedServer server) {
        final long epoch = server.promoting;
        server.endPromotion();
        require(state.epoch() != epoch || server.startsWith(acknowledged), "commits lost by a promotion");
    }

    Optional<SimulatedServer> source(SimulatedServer standby) {
        return standby.follows == 0
                ? Optional.empty()
                : servers.values().stream()
                        .filter(server ->
                                server.role == Role.PRIMARY && server.end().epoch() == standby.follows)
                        .findFirst();
    }

    /** Acknowledges the commits that enough standbys have confirmed. */
    void acknowledgeConfirmed(SimulatedServer primary, int copiesMin) {
        final CommitQuorum quorum = primary.counting.quorum();
        final int copies = Math.max(quorum.copies(), copiesMin);
        if (copies >= quorum.servers().size()) {
            return;
        }
        final List<Long> confirmed = new ArrayList<>();
        new HashSet<>(quorum.servers())
                .stream()
                        .filter(node -> node != primary.node)
                        .forEach(node -> confirmed.add(primary.confirmed.getOrDefault(node, 0L)));
        confirmed.sort(null);
        final long position = copies == 0 ? primary.wal.size() : confirmed.get(confirmed.size() - copies);
        final int flushed = (int) Math.min(position, primary.wal.size());
        final List<Long> commits = List.copyOf(primary.wal.subList(0, flushed));
        if (commits.size() > acknowledged.size() || !primary.startsWith(acknowledged)) {
            require(primary.startsWith(acknowledged), "commits lost");
            require(
                    state.electing().isPresent()
                            || primary.end().epoch() == state.epoch()
                            || state.contains(SimulatedServer.end(commits)),
                    "an old primary has acknowledged a commit that the new one does not have");
            acknowledged = commits;
        }
    }
}
