package org.pgraft.tool.cluster;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** The members of a cluster, as the leader last measured them. A member without a name is called n and its id. */
public record Members(List<Member> all) {
    static final String NO_LEADER_HINT =
            "A majority of the members must be running and connected. Run pgraft doctor to find the problem.";

    /** Without a leader, {@code is_leader} still shows the last one. */
    private static final String QUERY = """
        SELECT coalesce(m.name, 'n' || m.node_id) AS name, m.node_id AS id, m.address, m.port,
            CASE WHEN NOT m.is_voter THEN 'learner' WHEN coalesce(l.id, 0) = 0 THEN 'voter'
                WHEN m.is_leader THEN 'leader' ELSE 'follower' END AS raft_role,
            coalesce(h.health, 'unknown') AS health, m.current_term AS term, m.applied_index AS applied, r.lag,
            m.last_contact_ms AS contact_ms
        FROM pgraft_members() m CROSS JOIN pgraft_get_leader() AS l(id)
        LEFT JOIN pgraft_log_get_replication_status() r ON r.node_id = m.node_id
        LEFT JOIN pgraft_member_health() h ON h.node_id = m.node_id ORDER BY m.node_id""";

    /** One member. Its row has the fields that {@code pgraft status --json} shows. */
    public record Member(Row row) {
        public String name() {
            return row.text("name");
        }

        public long id() {
            return row.number("id");
        }

        public boolean votes() {
            return !row.text("raft_role").equals("learner");
        }

        boolean leads() {
            return row.text("raft_role").equals("leader");
        }

        String health() {
            return row.text("health");
        }

        /** The argument for the SQL functions for failover, which call a member without a name by its id. */
        public String serverName(Session session) {
            return session.text(
                    "SELECT coalesce(max(name), $1::integer::text) FROM pgraft_members() WHERE node_id = $1", id());
        }
    }

    /** @throws ToolException if the server knows no members */
    public static Members read(Session session) {
        final List<Row> rows = session.rows(QUERY);
        if (!rows.isEmpty()) {
            return new Members(rows.stream().map(Member::new).toList());
        }
        final String state = session.text(
                "SELECT worker_state || coalesce(': ' || nullif(message, ''), '') FROM pgraft_node_status()");
        final ToolException error = state.startsWith("WAITING")
                ? ToolException.notAccepted(
                        "the server is not a member of a cluster",
                        "Connect to another server, or add this one to a cluster.")
                : ToolException.notAccepted(
                        "the pgraft worker of this server is not ready",
                        "Wait a few seconds. If this does not help, run pgraft doctor.");
        throw error.withDetail("The state of its worker is " + state + ".");
    }

    /** Like {@link #read}, but fails unless the server has caught up with a leader. */
    public static Members current(Session session) {
        session.rows("SELECT pgraft_log_sync_with_leader()");
        return read(session);
    }

    public static ToolException noLeader() {
        return ToolException.notAccepted("there is no leader", NO_LEADER_HINT);
    }

    /** The member with this name, or else with this id. */
    public Optional<Member> find(String name) {
        final List<Member> named =
                all.stream().filter(member -> member.name().equals(name)).toList();
        if (named.size() > 1) {
            throw ToolException.usage(
                    "several members have the name \"" + name + "\"", "Use the id that pgraft status --json shows.");
        }
        return named.stream()
                .findFirst()
                .or(() -> all.stream()
                        .filter(member -> Long.toString(member.id()).equals(name))
                        .findFirst());
    }

    /** Like {@link #find}, for a member that must exist. */
    public Member named(String name) {
        return find(name)
                .orElseThrow(() ->
                        ToolException.usage("there is no member \"" + name + "\"", "The members are " + names() + "."));
    }

    /** Replaces the word {@code primary} by the name of that node, if the target is a sandbox. */
    static String resolve(Target target, String name) throws IOException, InterruptedException {
        final Optional<Sandbox> sandbox = target.sandbox();
        return sandbox.isPresent() && name.equals("primary")
                ? sandbox.get().node(name).name()
                : name;
    }

    String names() {
        return all.stream().map(Member::name).collect(Collectors.joining(", "));
    }

    Optional<Member> leader() {
        return all.stream().filter(Member::leads).findFirst();
    }
}
