package org.pgraft.tool.setup;

import java.util.List;
import java.util.Set;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Session;

/** A member as the leader sees it. State, detail and hint are those of {@code pgraft_failover_status()}. */
record Member(
        int id,
        String name,
        String host,
        int port,
        boolean votes,
        String health,
        String state,
        boolean counts,
        String detail,
        String hint) {
    static List<Member> all(Session session) {
        final List<Member> members = session.rows("""
    SELECT m.node_id, coalesce(m.name, m.node_id::text) AS name, m.address, m.port, m.is_voter,
           coalesce(h.health, 'unknown') AS health, coalesce(s.state, 'unknown') AS state,
           s.synchronous OR s.role IN ('primary', 'witness') OR s.state = 'delayed'
               OR current_setting('pgraft.durability') = 'async' AS counts, s.detail, s.hint
      FROM pgraft_members() m LEFT JOIN pgraft_member_health() h USING (node_id)
      LEFT JOIN pgraft_failover_status() s ON s.name = coalesce(m.name, m.node_id::text) ORDER BY 1
    """).stream()
                .map(row -> new Member(
                        (int) row.number("node_id"),
                        row.text("name"),
                        row.text("address"),
                        (int) row.number("port"),
                        row.is("is_voter"),
                        row.text("health"),
                        row.text("state"),
                        row.is("counts"),
                        row.text("detail"),
                        row.text("hint")))
                .toList();
        if (members.isEmpty()
                || members.stream().anyMatch(member -> member.health().equals("unknown"))) {
            throw ToolException.notAccepted("the primary does not know the members yet", "Repeat the command.");
        }
        return members;
    }

    boolean healthy() {
        return health.equals("healthy");
    }

    boolean isGone() {
        return health.equals("unreachable") || health.equals("reinstalled");
    }

    /** Whether it has the data that it needs, and follows the primary. */
    boolean isReady() {
        return healthy() && Set.of("running", "streaming", "delayed", "voting").contains(state);
    }

    /**
     * The learners that get their votes now. Two voters would both be needed for a majority. So the second member gets
     * its vote together with the third.
     */
    static List<Member> toPromote(List<Member> members) {
        final List<Member> ready = members.stream()
                .filter(member -> !member.votes() && member.isReady())
                .toList();
        return members.stream().filter(Member::votes).count() + ready.size() >= 3 ? ready : List.of();
    }
}
