package org.pgraft.tool.cluster;

import java.util.List;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cluster.Member.Restart;
import org.pgraft.tool.cluster.Member.State;
import org.pgraft.tool.sql.Session;

/**
 * Whether a cluster would continue by itself if any one of its servers failed now.
 *
 * @param survives null if it is unknown
 * @param message one line with the reason and what to do; null if the cluster survives
 */
public record FaultTolerance(Boolean survives, String message) {
    private static final int VOTERS_NEEDED = 3;
    private static final String DOCTOR = "Run pgraft doctor.";

    /** Asks a member for the present state. */
    public static FaultTolerance of(Session session) {
        return of(Members.asKnown(session));
    }

    static FaultTolerance of(Members cluster) {
        final List<Member> all =
                cluster.all().stream().filter(Member::isAtActiveSite).toList();
        final List<Member> voters = cluster.all().stream().filter(Member::votes).toList();
        if (cluster.leader().isEmpty()) {
            return new FaultTolerance(false, "This server knows no leader. " + Members.NO_LEADER_HINT);
        }
        if (voters.size() < VOTERS_NEEDED) {
            final String subject = cluster.sites().size() > 1 ? "its active site" : "it";
            final String command = cluster.hasFailover() ? "pgraft join." : "pgraft_add_node().";
            return new FaultTolerance(
                    false,
                    "The cluster cannot yet survive the failure of a server: "
                            + switch (all.size()) {
                                case 1 -> subject + " has only one member. Add two more with " + command;
                                case 2 -> subject + " has only two members. Add one more with " + command;
                                default ->
                                    "fewer than three members vote. The others get their votes when they stream. Run"
                                            + " pgraft doctor, or replace lost ones with pgraft join --replace.";
                            });
        }
        final List<Member> missing =
                voters.stream().filter(voter -> !voter.healthy()).toList();
        final List<String> down = missing.stream()
                .filter(voter -> !voter.is(Member.Health.UNKNOWN))
                .map(voter -> voter.name() + " is " + voter.row().text("health"))
                .toList();
        final int tolerated = (voters.size() - 1) / 2;
        if (down.size() >= tolerated
                && cluster.withRestart(Restart.RESTARTING)
                        .equals(missing.stream().map(Member::name).toList())) {
            return cannot(missing.get(0).name() + " is restarting", "If it does not return, see its server log.");
        }
        if (down.size() >= tolerated) {
            return cannot(
                    String.join(", ", down),
                    "Start the servers that are down, or run pgraft doctor."
                            + (cluster.hasFailover() ? " Replace a lost one with pgraft join --replace." : ""));
        }
        if (missing.size() >= tolerated
                || (cluster.hasFailover() && voters.stream().anyMatch(voter -> voter.is(State.UNKNOWN)))) {
            return new FaultTolerance(
                    null,
                    "It is unknown whether the cluster can survive the failure of a server. Run pgraft status"
                            + " in a few seconds.");
        }
        return cluster.hasFailover() ? ofServers(cluster, voters) : new FaultTolerance(true, null);
    }

    private static FaultTolerance ofServers(Members cluster, List<Member> voters) {

        if (cluster.primary().isEmpty()) {
            return new FaultTolerance(false, "The cluster has no primary. If this lasts, run pgraft doctor.");
        }
        final String pause = cluster.primary().get().row().text("pause");
        if (pause != null) {
            return cannot("failover is " + pause, "Run pgraft resume.");
        }
        final long successors = voters.stream()
                .filter(server -> server.is(State.STREAMING) && server.eligible())
                .filter(server -> server.counts())
                .count();
        if (successors == 0) {
            return cannot("no standby can take over", "Wait until one has caught up, or add one with pgraft join.");
        }
        // A failover chooses such a server if it has the most data.
        final List<String> lacking = cluster.names(server -> server.eligible() && server.lacking());
        if (!lacking.isEmpty()) {
            return cannot(String.join(", ", lacking) + " could not serve all databases", DOCTOR);
        }
        final long counting = voters.stream()
                .filter(voter -> !voter.is(State.VOTING))
                .filter(server -> server.eligible() || server.is(State.UNREACHABLE))
                .count();
        if (cluster.durability().equals("strict") && successors <= counting / 2) {
            return cannot("commits would wait for more standbys, because pgraft.durability is strict", DOCTOR);
        }
        for (Member voter : voters) {
            final String unreached = voter.unreached();
            if (unreached != null) {
                return new FaultTolerance(
                        false,
                        "The cluster may not survive the failure of a server: " + voter.name() + " cannot connect to "
                                + unreached + ". " + DOCTOR);
            }
        }
        return new FaultTolerance(true, null);
    }

    private static FaultTolerance cannot(String reason, String hint) {
        return new FaultTolerance(false, "The cluster cannot survive the failure of a server: " + reason + ". " + hint);
    }

    /** Prints the message, if there is one, and adds the fields {@code survives_failure} and {@code warning}. */
    public void report(Output out) {
        out.field("survives_failure", survives);
        out.field("warning", message);
        if (message != null) {
            out.say(message);
        }
    }
}
