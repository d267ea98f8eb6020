package org.pgraft.worker.http;

import io.prometheus.client.Collector;
import io.prometheus.client.CounterMetricFamily;
import io.prometheus.client.GaugeMetricFamily;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.health.DoctorQuery;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.Counters;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.EngineStatus.StoreStatus;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.version.Version;
import org.pgraft.worker.engine.Engine;
import org.pgraft.worker.shmem.FailoverPage;
import org.pgraft.worker.shmem.PoolerPage;
import org.pgraft.worker.shmem.PoolerPage.Pooler;

/**
 * The metrics of the engine, computed when Prometheus reads them. {@code docs/reference/metrics.md} describes them.
 * Unknown values are NaN.
 *
 * <p>Threads: those of the metrics server.
 */
final class EngineMetrics extends Collector {
    private static final double NANOS = 1e9;
    private static final double MILLIS = 1e3;

    private final Engine engine;
    private final FailoverPage failover;
    private final PoolerPage poolers;
    private final CertificateWatch certificates;
    private final BootClock clock;
    private final BooleanSupplier settingsRefused;

    /** @param settingsRefused whether the last reload found an invalid setting */
    EngineMetrics(
            Engine engine,
            FailoverPage failover,
            PoolerPage poolers,
            CertificateWatch certificates,
            BootClock clock,
            BooleanSupplier settingsRefused) {
        this.engine = engine;
        this.failover = failover;
        this.poolers = poolers;
        this.certificates = certificates;
        this.clock = clock;
        this.settingsRefused = settingsRefused;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        final EngineStatus status = engine.status();
        final List<MetricFamilySamples> metrics = new ArrayList<>();
        addCluster(metrics, status);
        addRequests(metrics, status.counters());
        addLog(metrics, status);
        addStore(metrics, status.store());
        addMembers(metrics, status);
        metrics.add(new GaugeMetricFamily(
                        "pgraft_version_info",
                        "Always 1. The labels are the versions of this member and of the cluster; empty if unknown.",
                        List.of("version", "cluster_version"))
                .addMetric(List.of(Version.CURRENT.toString(), status.store().clusterVersion()), 1));
        engine.serverHealth().ifPresent(server -> {
            addServer(metrics, server);
            addPoolers(metrics);
            addConfig(metrics);
        });
        addGauge(
                metrics,
                "pgraft_certificate_expiry_timestamp_seconds",
                "First expiry of a certificate or authority that this server uses, in Unix time; NaN without TLS.",
                certificates
                        .first()
                        .map(expiry -> (double) expiry.time().getEpochSecond())
                        .orElse(Double.NaN));
        addGauge(
                metrics,
                "pgraft_settings_refused",
                "1 if the last reload found an invalid setting or certificate.",
                settingsRefused.getAsBoolean() ? 1 : 0);
        metrics.add(findings());
        return metrics;
    }

    private MetricFamilySamples findings() {
        final Optional<DoctorQuery.Findings> check = failover.queries().doctor().poll(System.currentTimeMillis());
        final GaugeMetricFamily findings = new GaugeMetricFamily(
                "pgraft_findings",
                "Rows of pgraft_doctor() on this server. The series with empty labels is 0; NaN if they are unknown.",
                List.of("code", "severity", "member"));
        findings.addMetric(List.of("", "", ""), check.isPresent() ? 0 : Double.NaN);
        check.stream()
                .flatMap(result -> result.all().stream())
                .map(found -> List.of(found.code(), found.severity(), Objects.toString(found.member(), "")))
                .collect(Collectors.groupingBy(labels -> labels, Collectors.counting()))
                .forEach(findings::addMetric);
        return findings;
    }

    private void addCluster(List<MetricFamilySamples> metrics, EngineStatus status) {
        final double lease = engine.leaseRemainingNanos(clock.nanos()) / NANOS;
        addGauge(metrics, "pgraft_term", "Current Raft term.", status.term());
        addGauge(metrics, "pgraft_leader_id", "Id of the leader known to this node; 0 if none.", status.leaderId());
        addGauge(metrics, "pgraft_is_leader", "1 if this node holds the leader lease.", lease > 0 ? 1 : 0);
        addGauge(metrics, "pgraft_leader_lease_remaining_seconds", "Remaining time of the leader lease.", lease);
        addCounter(
                metrics,
                "pgraft_leader_elections_won",
                "Elections won since the worker started.",
                status.counters().elections());
        addCounter(
                metrics,
                "pgraft_leader_lease_renewals",
                "Rounds in which the leader renewed its lease since the worker started.",
                status.counters().leaseRounds());
    }

    private void addConfig(List<MetricFamilySamples> metrics) {
        addGauge(
                metrics,
                "pgraft_config_version",
                "Version of the cluster's configuration that this server uses; NaN if unknown.",
                ifKnown(engine.config().map(ConfigKeeper::usedVersion).orElse(-1L)));
        addGauge(
                metrics,
                "pgraft_config_differences",
                "Settings of the cluster that this server does not use, and those of ALTER SYSTEM; NaN if unknown.",
                ifKnown(engine.config()
                        .map(config -> config.differences().orElse(-1))
                        .orElse(-1L)));
        addGauge(
                metrics,
                "pgraft_restart_pending",
                "1 if a change has no effect until this server restarts.",
                failover.maintenance().needsRestart() ? 1 : 0);
    }

    private void addRequests(List<MetricFamilySamples> metrics, Counters counters) {
        final CounterMetricFamily requests = new CounterMetricFamily(
                "pgraft_requests", "Requests since the worker started, by result.", List.of("result"));
        requests.addMetric(List.of("ok"), counters.requestsOk());
        requests.addMetric(List.of("error"), counters.requestsFailed());
        requests.addMetric(List.of("unknown"), counters.requestsUnknown());
        metrics.add(requests);
        addGauge(metrics, "pgraft_queue_depth", "Requests waiting to be sent to the leader.", engine.queuedRequests());
    }

    private void addLog(List<MetricFamilySamples> metrics, EngineStatus status) {
        final long entries =
                status.lastLogIndex() < 0 ? 0 : status.lastLogIndex() - Math.max(status.firstLogIndex(), 0) + 1;
        final long snapshotMillis = status.snapshot().timeMillis();
        addGauge(metrics, "pgraft_log_size", "Entries in the log of this node.", entries);
        addGauge(
                metrics,
                "pgraft_commit_index",
                "Highest committed log index known to this node.",
                status.commitIndex());
        addGauge(
                metrics,
                "pgraft_applied_index",
                "Highest log index applied to the store of this node.",
                status.appliedIndex());
        addCounter(
                metrics, "pgraft_snapshots", "Snapshots taken since the worker started.", engine.snapshotsFinished());
        addGauge(
                metrics,
                "pgraft_snapshot_age_seconds",
                "Age of the newest snapshot; NaN if there is none.",
                snapshotMillis == 0 ? Double.NaN : (System.currentTimeMillis() - snapshotMillis) / MILLIS);
    }

    private static void addStore(List<MetricFamilySamples> metrics, StoreStatus store) {
        addGauge(metrics, "pgraft_store_revision", "Revision of the store.", ifOpen(store, store.revision()));
        addGauge(metrics, "pgraft_store_keys", "Keys in the store.", ifOpen(store, store.keys()));
        addGauge(
                metrics,
                "pgraft_store_used_bytes",
                "Part of the quota used by current keys.",
                ifOpen(store, store.usedBytes()));
        addGauge(metrics, "pgraft_store_size_bytes", "Size of the store file.", ifOpen(store, store.fileBytes()));
        addGauge(metrics, "pgraft_store_quota_bytes", "Quota of the store.", ifOpen(store, store.quotaBytes()));
    }

    private static double ifOpen(StoreStatus store, long value) {
        return store.isOpen() ? value : Double.NaN;
    }

    /** The other members, as the leader sees them. */
    private static void addMembers(List<MetricFamilySamples> metrics, EngineStatus status) {
        final List<String> labels = List.of("node_id", "member");
        final GaugeMetricFamily lag = new GaugeMetricFamily(
                "pgraft_peer_lag_entries", "Log entries that the member has not received.", labels);
        final GaugeMetricFamily contact = new GaugeMetricFamily(
                "pgraft_peer_last_contact_seconds", "Time since the member's last response.", labels);
        final GaugeMetricFamily reachable =
                new GaugeMetricFamily("pgraft_peer_reachable", "1 if the leader reaches the member.", labels);
        for (MemberStatus member : status.members()) {
            if (member.nodeId() == status.nodeId()) {
                continue;
            }
            final String id = Integer.toString(member.nodeId());
            final List<String> node = List.of(id, member.name().isEmpty() ? id : member.name());
            final boolean lagKnown = member.matchIndex() >= 0 && status.leaderId() == status.nodeId();
            lag.addMetric(node, lagKnown ? Math.max(status.lastLogIndex() - member.matchIndex(), 0) : Double.NaN);
            contact.addMetric(node, member.lastContactMillis() < 0 ? Double.NaN : member.lastContactMillis() / MILLIS);
            reachable.addMetric(node, member.reachable() == null ? Double.NaN : member.reachable() ? 1 : 0);
        }
        metrics.addAll(List.of(lag, contact, reachable));
    }

    private void addServer(List<MetricFamilySamples> metrics, ServerHealth server) {
        addGauge(
                metrics,
                "pgraft_is_primary",
                "1 if this server is the PostgreSQL primary.",
                server.use() == ServerHealth.Use.WRITES ? 1 : 0);
        final GaugeMetricFamily states = new GaugeMetricFamily(
                "pgraft_server_state", "What the PostgreSQL server does; 1 for the current state.", List.of("state"));
        for (ServerState state : ServerState.values()) {
            if (state != ServerState.UNKNOWN) {
                states.addMetric(List.of(state.word()), state == server.state() ? 1 : 0);
            }
        }
        metrics.add(states);
        final GaugeMetricFamily sites = new GaugeMetricFamily(
                "pgraft_site_lag_seconds",
                "How far the most advanced server of another site is behind the primary.",
                List.of("site"));
        final GaugeMetricFamily used = new GaugeMetricFamily(
                "pgraft_site_wal_used_ratio",
                "Part of max_slot_wal_keep_size that another site needs.",
                List.of("site"));
        for (SiteLag lag : engine.siteLags()) {
            lag.seconds().ifPresent(seconds -> sites.addMetric(List.of(lag.site()), (double) seconds));
            lag.walUsed().ifPresent(ratio -> used.addMetric(List.of(lag.site()), ratio));
        }
        Stream.of(sites, used).filter(family -> !family.samples.isEmpty()).forEach(metrics::add);
        addGauge(
                metrics,
                "pgraft_primary_timeline",
                "Timeline of the current primary; it increases with each election.",
                server.epoch());
        addGauge(
                metrics,
                "pgraft_standby_lag_bytes",
                "WAL of the primary that this server has not replayed; NaN if unknown.",
                ifKnown(server.lagBytes()));
        addGauge(
                metrics,
                "pgraft_commit_copies",
                "Servers that have each acknowledged commit, including this primary; NaN if this is not the primary,"
                        + " or commits do not wait.",
                ifKnown(server.copies()));
        addCounter(
                metrics,
                "pgraft_fenced_commits",
                "Commits since the server started that were not acknowledged, because it was fenced meanwhile.",
                failover.fencedCommits());
        addGauge(
                metrics,
                "pgraft_archiving_failed",
                "1 if this server is the primary and cannot archive its WAL.",
                failover.hasArchivingFailed() ? 1 : 0);
        addGauge(metrics, "pgraft_failover_paused", "1 if an operator has paused failover.", server.paused() ? 1 : 0);
        final GaugeMetricFamily elected = new GaugeMetricFamily(
                "pgraft_primary_elected_timestamp_seconds",
                "Time of the last election of a primary, in Unix time, with its reason.",
                List.of("reason"));
        server.election()
                .ifPresent(last -> elected.addMetric(List.of(last.reason().text()), last.atMillis() / MILLIS));
        metrics.add(elected);
        addGauge(
                metrics,
                "pgraft_primary_outage_seconds",
                "Time without a primary at the last election; NaN if unknown.",
                server.election()
                        .map(last -> ifKnown(last.outageMillis()) / MILLIS)
                        .orElse(Double.NaN));
    }

    /**
     * Prometheus rejects two samples with the same labels. So of several agents with one name, the latest report
     * counts.
     */
    private void addPoolers(List<MetricFamilySamples> metrics) {
        final Map<String, Pooler> latest = new TreeMap<>();
        for (Pooler pooler : poolers.read()) {
            latest.merge(
                    pooler.name(), pooler, (one, other) -> one.reportedMillis() > other.reportedMillis() ? one : other);
        }
        final List<String> labels = List.of("pooler");
        final GaugeMetricFamily up = new GaugeMetricFamily(
                "pgraft_pooler_up", "1 if the agent of the pooler still reports, and reaches the pooler.", labels);
        final GaugeMetricFamily paused = new GaugeMetricFamily(
                "pgraft_pooler_paused",
                "1 if the pooler holds back new transactions for the primary; NaN if unknown.",
                labels);
        final GaugeMetricFamily waiting = new GaugeMetricFamily(
                "pgraft_pooler_waiting_clients", "Clients that wait in the pooler; NaN if unknown.", labels);
        latest.forEach((name, pooler) -> {
            up.addMetric(List.of(name), pooler.isUp(System.currentTimeMillis()) ? 1 : 0);
            paused.addMetric(List.of(name), ifKnown(pooler.paused()));
            waiting.addMetric(List.of(name), ifKnown(pooler.waitingClients()));
        });
        addGauge(
                metrics,
                "pgraft_poolers",
                "Connection poolers whose agents are connected to this server.",
                latest.size());
        metrics.addAll(List.of(up, paused, waiting));
    }

    private static double ifKnown(long value) {
        return value < 0 ? Double.NaN : value;
    }

    private static void addGauge(List<MetricFamilySamples> metrics, String name, String help, double value) {
        metrics.add(new GaugeMetricFamily(name, help, value));
    }

    private static void addCounter(List<MetricFamilySamples> metrics, String name, String help, double value) {
        metrics.add(new CounterMetricFamily(name, help, value));
    }
}
