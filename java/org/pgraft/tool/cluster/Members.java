package org.pgraft.tool.cluster;

import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** The members of a cluster with their servers, as the leader last measured them. */
public record Members(List<MemberStatus> all) {
    static final String NO_LEADER_HINT =
            "A majority of the members must be running and connected. Run pgraft doctor to find the problem.";

    /** Without a leader, {@code is_leader} still shows the last one. Of two columns with one name, the last counts. */
    private static final String QUERY = """
        SELECT s.*, s.priority > 0 AS eligible, coalesce(m.name, m.node_id::text) AS server_name,
            s.lag_bytes > pg_size_bytes(current_setting('pgraft.max_failover_lag')) AS behind,
            (SELECT string_agg(coalesce(o.name, 'n' || o.node_id), ', ' ORDER BY o.node_id) FROM pgraft_members() o
              WHERE o.is_voter AND s.connections -> o.node_id::text = 'false') AS unreached,
            CASE current_setting('pgraft.failover') WHEN 'on' THEN current_setting('pgraft.durability') END durability,
            coalesce(m.name, 'n' || m.node_id) AS name, m.node_id, m.address, m.port AS peer_port,
            CASE WHEN NOT m.is_voter THEN 'learner' WHEN coalesce(l.id, 0) = 0 THEN 'voter'
                WHEN m.is_leader THEN 'leader' ELSE 'follower' END AS raft_role,
            coalesce(h.health, 'unknown') AS health, m.current_term AS term, m.applied_index, r.lag AS lag_entries,
            m.last_contact_ms, m.version, (SELECT cluster_version FROM pgraft_node_status())
        FROM pgraft_members() m CROSS JOIN pgraft_get_leader() AS l(id)
        LEFT JOIN pgraft_log_get_replication_status() r ON r.node_id = m.node_id
        LEFT JOIN pgraft_member_health() h ON h.node_id = m.node_id
        LEFT JOIN (SELECT DISTINCT ON (name) * FROM pgraft_failover_status() WHERE $1) s
            ON s.name = coalesce(m.name, m.node_id::text)
        ORDER BY m.node_id""";

    /**
     * Does not ask the leader, so the states of the servers are unknown.
     *
     * @throws ToolException if the server knows no members
     */
    public static Members read(Session session) {
        return read(session, false);
    }

    private static Members read(Session session, boolean servers) {
        final List<Row> rows = session.rows(QUERY, servers);
        if (!rows.isEmpty()) {
            return new Members(rows.stream().map(MemberStatus::new).toList());
        }
        final String state = session.text(
                "SELECT worker_state || coalesce(': ' || nullif(message, ''), '') FROM pgraft_node_status()");
        final ToolException error = state.startsWith("WAITING")
                ? ToolException.notAccepted(
                        "the server is not a member of a cluster, or waits for the other members",
                        "Connect to another server, or run pgraft doctor.")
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

    /** With the states of the servers. Fails if the server does not reach a leader. */
    public static Members withServers(Session session) {
        session.rows("SELECT pgraft_primary()");
        return read(session, true);
    }

    /** With the states of the servers if the cluster has failover and a leader. */
    public static Members asKnown(Session session) {
        final Members members = read(session);
        return members.hasFailover() && members.leader().isPresent() ? read(session, true) : members;
    }

    /** With the states of the servers. Fails until the health of all members is known. */
    public static Members measured(Session session) {
        final Members members = read(session, true);
        if (members.any(member -> member.health().equals("unknown"))) {
            throw ToolException.notAccepted("the primary does not know the members yet", "Repeat the command.");
        }
        return members;
    }

    public static ToolException noLeader() {
        return ToolException.notAccepted("there is no leader", NO_LEADER_HINT);
    }

    /** The members that meet a condition. */
    public List<MemberStatus> with(Predicate<MemberStatus> condition) {
        return all.stream().filter(condition).toList();
    }

    public Optional<MemberStatus> first(Predicate<MemberStatus> condition) {
        return all.stream().filter(condition).findFirst();
    }

    public boolean any(Predicate<MemberStatus> condition) {
        return all.stream().anyMatch(condition);
    }

    /** The member with this name, or else with this id. */
    public Optional<MemberStatus> find(String name) {
        final List<MemberStatus> named = with(member -> member.name().equals(name));
        if (named.size() > 1) {
            throw ToolException.usage(
                    "several members have the name \"" + name + "\"", "Use the id that pgraft status --json shows.");
        }
        return named.stream().findFirst().or(() -> first(member -> name.equals(Long.toString(member.id()))));
    }

    /** Like {@link #find}, for a member that must exist. */
    public MemberStatus named(String name) {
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

    /** The names of the sites, as far as they are known. */
    public List<String> sites() {
        return all.stream()
                .map(MemberStatus::site)
                .filter(Objects::nonNull)
                .distinct()
                .sorted()
                .toList();
    }

    String names() {
        return all.stream().map(MemberStatus::name).collect(Collectors.joining(", "));
    }

    public List<String> names(Predicate<MemberStatus> condition) {
        return all.stream().filter(condition).map(MemberStatus::name).toList();
    }

    List<String> withRestart(String word) {
        return names(member -> member.hasRestart(word));
    }

    Optional<MemberStatus> leader() {
        return first(MemberStatus::leads);
    }

    public Optional<MemberStatus> primary() {
        return first(MemberStatus::isPrimary);
    }

    boolean isPrimary(String name) {
        return names(MemberStatus::isPrimary).contains(name);
    }

    /** The value of {@code pgraft.durability}; null without failover. */
    String durability() {
        return all.get(0).row().text("durability");
    }

    public boolean hasFailover() {
        return durability() != null;
    }

    /** The major releases that the servers are known to run, the oldest first. */
    public List<Long> releases() {
        return all.stream()
                .map(MemberStatus::release)
                .filter(Objects::nonNull)
                .distinct()
                .sorted()
                .toList();
    }

    /** Whether the leader has reported the states of all servers. */
    boolean areKnown() {
        return !any(member -> member.is(ServerState.UNKNOWN));
    }

    /**
     * Whether a lost primary can no longer act, or there is a new one. Then the standbys wait. A server that does not
     * reach the leader waits, too, but does not know the states of the others.
     */
    boolean oldLeaseHasExpired() {
        return primary().isPresent() || (areKnown() && any(member -> member.is(ServerState.WAITING)));
    }

    /**
     * What the servers do or wait for.
     *
     * @param absent whether a server is expected not to respond
     */
    List<ProgressLine> activities(Predicate<String> absent) {
        final boolean primaryRestarts =
                primary().filter(member -> member.hasRestart("restarting")).isPresent();
        return all.stream()
                .filter(member -> !member.is(ServerState.UNKNOWN) && !member.works())
                .filter(member -> !(member.is(ServerState.UNREACHABLE) && absent.test(member.name())))
                .filter(member -> !(member.is(ServerState.CONNECTING) && primaryRestarts))
                // Without a primary, all wait for the same.
                .map(member -> member.is(ServerState.WAITING) && primary().isEmpty()
                        ? new ProgressLine("", member.activity(), true)
                        : ProgressLine.of(member.name(), member))
                .toList();
    }
}
