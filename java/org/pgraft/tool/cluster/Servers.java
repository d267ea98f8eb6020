package org.pgraft.tool.cluster;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.tool.sql.Session;

/** The PostgreSQL servers of a cluster with failover. */
public record Servers(List<Server> all) {
    /** What is known without a leader. */
    public static final Servers UNKNOWN = new Servers(List.of());

    /**
     * A row of {@code pgraft_failover_status()}; null is unknown.
     *
     * @param name as in {@link Members}
     * @param eligible whether its priority lets it become the primary
     * @param unreached the names of the voters to which it cannot connect; null if none is known
     */
    public record Server(
            String name,
            String role,
            String state,
            Long lagBytes,
            Boolean synchronous,
            boolean eligible,
            String detail,
            String hint,
            String restart,
            String startId,
            Long release,
            String unreached) {
        boolean works() {
            return Stream.of("running", "streaming", "delayed", "voting").anyMatch(this::is);
        }

        /** Whether it lacks a locale or a library that the primary has. SQL shows that only in this text. */
        boolean isLacking() {
            return detail != null && detail.startsWith("could not serve all databases");
        }

        boolean isInRestart() {
            return "waiting".equals(restart) || "restarting".equals(restart);
        }

        boolean is(String wanted) {
            return wanted.equals(state);
        }

        String condition() {
            return Objects.toString(state, "unknown") + (detail == null ? "" : " (" + detail + ")");
        }
    }

    /** Without a leader, this takes 2 seconds, and the server knows only its own state. */
    public static Servers read(Session session) {
        return new Servers(session.rows("""
            SELECT coalesce('n' || m.node_id, s.name) AS member, s.*, s.priority > 0 AS eligible,
                       (SELECT string_agg(coalesce(o.name, 'n' || o.node_id), ', ' ORDER BY o.node_id)
                          FROM pgraft_members() o
                         WHERE o.is_voter AND s.connections -> o.node_id::text = 'false') AS unreached
            FROM pgraft_failover_status() s
            LEFT JOIN pgraft_members() m ON m.name IS NULL AND m.node_id::text = s.name""").stream()
                .map(row -> new Server(
                        row.text("member"),
                        row.text("role"),
                        row.text("state"),
                        (Long) row.values().get("lag_bytes"),
                        (Boolean) row.values().get("synchronous"),
                        row.is("eligible"),
                        row.text("detail"),
                        row.text("hint"),
                        row.text("restart"),
                        row.text("start_id"),
                        (Long) row.values().get("release"),
                        row.text("unreached")))
                .toList());
    }

    /** Like {@link #read}, but fails if the server does not reach a leader. */
    public static Servers current(Session session) {
        session.rows("SELECT pgraft_primary()");
        return read(session);
    }

    /** All values are unknown for a server that is not in the list. */
    public Server named(String name) {
        return all.stream()
                .filter(server -> server.name().equals(name))
                .findFirst()
                .orElse(new Server(name, null, null, null, null, false, null, null, null, null, null, null));
    }

    /** The name of the primary. */
    public Optional<String> primary() {
        return all.stream()
                .filter(server -> "primary".equals(server.role()))
                .map(Server::name)
                .findFirst();
    }

    /** The major releases that the servers are known to run, the oldest first. */
    public List<Long> releases() {
        return all.stream()
                .map(Server::release)
                .filter(Objects::nonNull)
                .distinct()
                .sorted()
                .toList();
    }

    List<String> names(Predicate<Server> condition) {
        return all.stream().filter(condition).map(Server::name).toList();
    }

    List<String> withRestart(String... words) {
        return names(server -> Arrays.asList(words).contains(server.restart()));
    }

    /** Whether the leader has reported the states of all servers. */
    boolean areKnown() {
        return !all.isEmpty() && all.stream().allMatch(server -> server.state() != null && !server.is("unknown"));
    }

    boolean isPrimary(String name) {
        return primary().equals(Optional.of(name));
    }

    /**
     * Whether a lost primary can no longer act, or there is a new one. Then the standbys wait. A server that does not
     * reach the leader waits, too, but does not know the states of the others.
     */
    boolean oldLeaseHasExpired() {
        return primary().isPresent()
                || (all.stream().anyMatch(server -> server.is("waiting"))
                        && all.stream().allMatch(server -> server.state() != null));
    }

    /**
     * What the servers do or wait for. Percentages are rounded down to tens.
     *
     * @param restarting a server that is expected not to respond, or null
     */
    List<String> activities(String restarting) {
        return all.stream()
                .filter(server -> server.state() != null && !server.works())
                .filter(server -> !(server.is("unreachable") && server.name().equals(restarting)))
                // The standbys lose their connection when the primary restarts.
                .filter(server ->
                        !(server.is("connecting") && primary().stream().anyMatch(withRestart("restarting")::contains)))
                // Without a primary, all wait for the same.
                .map(server -> (server.is("waiting") && primary().isEmpty() ? "" : server.name() + ": ")
                        + Objects.toString(server.detail(), server.state()).replaceFirst("\\d %$", "0 %"))
                .toList();
    }
}
