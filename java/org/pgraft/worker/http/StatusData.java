package org.pgraft.worker.http;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.DoctorQuery;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.FailoverOverview.Election;
import org.pgraft.database.health.status.FailoverOverview.Now;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.shared.health.Finding;
import org.pgraft.shared.health.Survival;
import org.pgraft.worker.engine.Engine;
import org.pgraft.worker.shmem.PoolerPage;
import org.pgraft.worker.shmem.PoolerPage.Pooler;

/**
 * The data of the status page, computed when it is read. {@code docs/reference/metrics.md} describes it. Unknown values
 * are null.
 *
 * <p>Threads: those of the metrics server.
 */
record StatusData(Engine engine, PoolerPage poolers, DoctorQuery doctor) {
    /** How long a reader waits for the leader. */
    private static final long ANSWER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int ELECTIONS_MAX = 10;

    /** The columns of {@code pgraft.failover_status}, except for the name. */
    private static final List<String> SERVER_FIELDS = List.of(
            "role",
            "state",
            "since",
            "timeline",
            "lsn",
            "lag_bytes",
            "synchronous",
            "priority",
            "detail",
            "hint",
            "restart",
            "warm_percent",
            "site",
            "lag_seconds");

    String json() {
        final EngineStatus status = engine.status();
        final boolean enabled = engine.serverHealth().isPresent();
        final FailoverOverview failover = enabled ? overview() : FailoverOverview.UNKNOWN;
        final Optional<Now> now = failover.now();
        final Map<String, Object> page = new LinkedHashMap<>();
        page.put("cluster_id", status.clusterId());
        page.put("cluster_version", status.store().isOpen() ? status.store().clusterVersion() : null);
        page.put("member", name(status, status.nodeId()));
        page.put("time", time(System.currentTimeMillis()));
        page.put("leader", status.leaderId() == 0 ? null : name(status, status.leaderId()));
        page.put("failover", enabled);
        page.put("known", now.isPresent());
        page.put("primary", now.flatMap(StatusData::primary).orElse(null));
        page.put("serving", now.map(Now::serving).orElse(null));
        final Optional<Obstacle> obstacle =
                Optional.of(now.map(Now::obstacle).orElse(failover.unknown())).filter(found -> !found.isNone());
        page.put("detail", obstacle.map(Obstacle::cause).orElse(null));
        page.put("hint", obstacle.map(Obstacle::hint).orElse(null));
        page.put(
                "timeline",
                now.map(Now::timeline).filter(timeline -> timeline > 0).orElse(null));
        page.put("copies", now.map(Now::copies).filter(copies -> copies > 0).orElse(null));
        page.put("paused", now.map(Now::paused).orElse(null));
        page.put("durability", StatusVerdict.durability(engine.failoverSettings()));
        final Survival survival = StatusVerdict.of(status, engine.failoverSettings(), now);
        page.put("survives_failure", survival.survives());
        page.put("verdict", survival.verdict());
        page.put("verdict_detail", survival.reason());
        page.put("verdict_hint", survival.hint());
        page.put("members", members(status, now));
        page.put("elections", latest(failover.elections()));
        page.put("poolers", poolers.read().stream().map(StatusData::pooler).toList());
        final Optional<DoctorQuery.Findings> check = doctor.poll(System.currentTimeMillis());
        page.put("checked_at", check.map(result -> time(result.checkedMillis())).orElse(null));
        page.put(
                "findings",
                check.map(result ->
                                result.all().stream().map(StatusData::finding).toList())
                        .orElse(null));
        return Json.encode(page) + "\n";
    }

    /** A stopping engine may not answer. */
    private FailoverOverview overview() {
        return engine.failoverOverview(ANSWER_NANOS)
                .completeOnTimeout(FailoverOverview.UNKNOWN, 2 * ANSWER_NANOS, TimeUnit.NANOSECONDS)
                .join();
    }

    private static Optional<String> primary(Now now) {
        return now.servers().stream()
                .filter(server -> "primary".equals(server.get("role")))
                .map(server -> server.get("name"))
                .findFirst();
    }

    private static String name(EngineStatus status, int node) {
        return status.members().stream()
                .filter(member -> member.nodeId() == node)
                .findFirst()
                .map(StatusData::name)
                .orElse(Integer.toString(node));
    }

    static String name(MemberStatus member) {
        return member.name().isEmpty() ? Integer.toString(member.nodeId()) : member.name();
    }

    private static List<Map<String, Object>> members(EngineStatus status, Optional<Now> now) {
        return status.members().stream()
                .sorted(Comparator.comparingInt(MemberStatus::nodeId))
                .map(member -> member(
                        member,
                        status.store().memberVersions().get(member.nodeId()),
                        now.map(Now::servers).orElse(List.of())))
                .toList();
    }

    /** The health of a member, and the columns of {@code pgraft.failover_status}. */
    private static Map<String, Object> member(MemberStatus member, String version, List<Map<String, String>> servers) {
        final Map<String, String> server = server(member, servers);
        final Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("name", name(member));
        fields.put("health", member.health().name().toLowerCase(Locale.ROOT));
        fields.put("version", version);
        fields.put("voter", member.voter());
        fields.put("replay_held", server.containsKey("replay_held") ? typed(server.get("replay_held")) : null);
        SERVER_FIELDS.forEach(
                column -> fields.put(column, server.containsKey(column) ? typed(server.get(column)) : null));
        // The name of a site can consist of digits.
        fields.put("site", server.get("site"));
        fields.computeIfPresent(
                "since",
                (column, since) -> time(Instant.parse(server.get(column)).toEpochMilli()));
        return fields;
    }

    /** The leader's row for the server of a member; empty if there is none. */
    static Map<String, String> server(MemberStatus member, List<Map<String, String>> servers) {
        return servers.stream()
                .filter(each -> Integer.toString(member.nodeId()).equals(each.get("node_id")))
                .findFirst()
                .orElse(Map.of());
    }

    /** The leader sends all values as text. */
    private static Object typed(String value) {
        if (value.equals("true") || value.equals("false")) {
            return value.equals("true");
        }
        return value.matches("-?[0-9]{1,18}") ? Long.valueOf(value) : value;
    }

    /** The latest elections first, with the columns of {@code pgraft.failover_history}. */
    private static List<Map<String, Object>> latest(List<Election> elections) {
        final List<Map<String, Object>> latest = new ArrayList<>();
        for (Election election : elections.subList(Math.max(0, elections.size() - ELECTIONS_MAX), elections.size())) {
            final Map<String, Object> fields =
                    new LinkedHashMap<>(election.row().columns());
            fields.put("happened_at", time(election.promotion().atMillis()));
            latest.add(0, fields);
        }
        return latest;
    }

    /** The columns of {@code pgraft.poolers}, and whether the pooler is up. */
    private static Map<String, Object> pooler(Pooler pooler) {
        final Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("name", pooler.name());
        fields.put("address", pooler.address());
        fields.put("version", pooler.version().isEmpty() ? null : pooler.version());
        fields.put("paused", pooler.paused() < 0 ? null : pooler.paused() == 1);
        fields.put("waiting_clients", pooler.waitingClients() < 0 ? null : pooler.waitingClients());
        fields.put("reported_at", time(pooler.reportedMillis()));
        fields.put("pid", pooler.pid());
        fields.put("up", pooler.isUp(System.currentTimeMillis()));
        return fields;
    }

    private static Map<String, Object> finding(Finding found) {
        final Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("code", found.code());
        fields.put("severity", found.severity());
        fields.put("member", found.member());
        fields.put("problem", found.problem());
        fields.put("hint", found.hint());
        return fields;
    }

    private static String time(long millis) {
        return Instant.ofEpochMilli(millis).truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
