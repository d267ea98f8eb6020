package org.pgraft.tool.doctor;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;

/**
 * A server that accepts the login. Immutable.
 *
 * @param name its name as a member, or else a description
 * @param started the time of its start, which shows whether two addresses belong to one server
 * @param settings those that the role can read
 * @param altered the settings that ALTER SYSTEM has set
 */
record Server(String name, Endpoint endpoint, String started, Map<String, String> settings, Set<String> altered) {
    /** Works also if the server is fenced, or has no extension. The session itself changes pgraft.fence_reads. */
    static Server inspect(Queries queries, String description, Endpoint endpoint) {
        final List<Row> rows = queries.rows(
                endpoint,
                Queries.SHORT,
                """
    SELECT name, CASE source WHEN 'session' THEN reset_val ELSE current_setting(name) END AS value,
           sourcefile LIKE '%/postgresql.auto.conf' AS altered,
           extract(epoch FROM pg_postmaster_start_time())::text AS started
      FROM pg_settings WHERE name ~ '^pgraft[.]' OR name = ANY ($1)
    UNION ALL SELECT 'is_superuser', current_setting('is_superuser'), false, NULL
    """,
                "{port,cluster_name,server_version," + String.join(",", SameSettings.WITH_FAILOVER) + "}");
        final Map<String, String> settings =
                rows.stream().collect(Collectors.toUnmodifiableMap(row -> row.text("name"), row -> row.text("value")));
        return new Server(
                memberName(settings).orElse(description),
                endpoint,
                rows.get(0).text("started"),
                settings,
                rows.stream()
                        .filter(row -> row.is("altered"))
                        .map(row -> row.text("name"))
                        .collect(Collectors.toUnmodifiableSet()));
    }

    private static Optional<String> memberName(Map<String, String> settings) {
        return Optional.ofNullable(settings.get("pgraft.name"))
                .map(name ->
                        name.isEmpty() ? "n" + Math.max(1, Integer.parseInt(settings.get("pgraft.node_id"))) : name);
    }

    Server named(String other) {
        return new Server(other, endpoint, started, settings, altered);
    }

    /** Empty if it is unknown. */
    String setting(String setting) {
        return settings.getOrDefault(setting, "");
    }

    boolean isMember(String member, long id) {
        return name.equals(member) || setting("pgraft.node_id").equals(Long.toString(id));
    }

    boolean isPreloaded() {
        return settings.containsKey("pgraft.failover");
    }

    boolean hasFailover() {
        return setting("pgraft.failover").equals("on");
    }

    boolean isWitness() {
        return setting("pgraft.witness").equals("on");
    }

    boolean isSuperuser() {
        return setting("is_superuser").equals("on");
    }

    long electionMillis() {
        final String timeout = setting("pgraft.election_timeout");
        return Long.parseLong(timeout.replaceAll("\\D", ""))
                * switch (timeout.replaceAll("\\d", "")) {
                    case "ms" -> 1;
                    case "s" -> 1000;
                    default -> 60_000;
                };
    }

    String title() {
        return isWitness() ? "the witness " + name : name;
    }

    /** What the server knows without the extension and without a leader. */
    List<Finding> ownProblems() {
        final List<Finding> found = new ArrayList<>();
        final Iterator<String> lines = setting("pgraft.problem").lines().iterator();
        while (lines.hasNext()) {
            final String cause = lines.next();
            final String hint = lines.hasNext() ? lines.next() : "";
            if (!cause.isEmpty()) {
                found.add(Finding.on("worker", name, cause, hint.isEmpty() ? Finding.SEE_LOG : hint));
            }
        }
        return found;
    }
}
