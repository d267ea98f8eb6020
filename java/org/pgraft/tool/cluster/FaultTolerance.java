package org.pgraft.tool.cluster;

import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.health.Survival;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * The {@link Survival} of a cluster, as commands report it.
 *
 * @param survives null if it is unknown
 * @param message one line with the reason and what to do; null if the cluster survives
 */
public record FaultTolerance(Boolean survives, String message) {
    /** Asks a member for the present state. */
    public static FaultTolerance of(Session session) {
        return of(Members.asKnown(session));
    }

    static FaultTolerance of(Members cluster) {
        if (cluster.leader().isEmpty()) {
            return new FaultTolerance(false, "This server knows no leader. " + Members.NO_LEADER_HINT);
        }
        final Survival found =
                Survival.of(cluster.all().stream().map(FaultTolerance::member).toList(), cluster.durability());
        return new FaultTolerance(found.survives(), found.warning());
    }

    private static Survival.Member member(MemberStatus member) {
        final Row row = member.row();
        return new Survival.Member(
                member.name(),
                member.votes(),
                member.health(),
                member.site(),
                row.text("site_state"),
                new Survival.Server(
                        row.text("role"),
                        member.is(ServerState.UNKNOWN) ? null : row.text("state"),
                        row.is("synchronous"),
                        member.eligible(),
                        row.is("behind"),
                        row.text("restart"),
                        row.text("pause"),
                        row.text("lacks"),
                        row.text("unreached")));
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
