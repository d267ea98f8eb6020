package org.pgraft.bench;

import java.util.EnumSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FalseAlarm;
import org.pgraft.harness.TestNode;

/** The reason for an outage, or a false alarm. */
enum Cause {
    KILL("node killed", 0.9, 2.5, FailoverCluster::kill, FailoverCluster::start),
    FIRST_KILL(
            "node killed, first failover after 3 minutes of rest",
            0.9,
            2.5,
            FailoverCluster::kill,
            FailoverCluster::start),
    LOWEST_TTL(
            "node killed, Patroni with its lowest ttl",
            Row.NO_LIMIT,
            Row.NO_LIMIT,
            FailoverCluster::kill,
            FailoverCluster::start),
    LOADED_KILL("node killed at full load", 1.5, Row.NO_LIMIT, FailoverCluster::kill, FailoverCluster::start),
    SWITCHOVER("switchover", 0.6, 1.5, FailoverCluster::switchOver, (cluster, old) -> {}),
    POOLED_SWITCHOVER(
            "switchover with PgBouncer", Row.NO_LIMIT, Row.NO_LIMIT, FailoverCluster::switchOver, (cluster, old) -> {}),
    ISOLATION(
            "node isolated",
            1.8,
            Row.NO_LIMIT,
            (cluster, old) -> cluster.cluster().isolate(old),
            (cluster, old) -> cluster.cluster().heal()),
    FREEZE("node frozen", 2, Row.NO_LIMIT, FailoverCluster::pause, FailoverCluster::resume),
    BACKEND_CRASH("backend crashed", Row.NO_LIMIT, 4, Crashes::killBackend, (cluster, old) -> {}),
    ENGINE_CRASH("engine crashed", 1.2, 2.5, Crashes::crashEngine, Crashes::forgetEngineCrash),
    STANDBYS_RESTART("standbys restarted", Row.NO_LIMIT, 5, Crashes::killStandbys, Crashes::startStandbys),
    PAUSE("node paused for 500 ms", FalseAlarm.PAUSE),
    DISK_STALL("disk stalled for 500 ms", FalseAlarm.DISK_STALL),
    CONNECTION_RESET("connections reset", FalseAlarm.CONNECTION_RESET),
    BUSY_CORE("150 busy sessions on one core for 5 s", FalseAlarm.BUSY_CORE),
    CPU_QUOTA("node limited to half a core for 5 s", FalseAlarm.CPU_QUOTA),
    PACKET_LOSS("10 % packet loss for 5 s", FalseAlarm.PACKET_LOSS),
    STANDBYS_PAUSE("standbys paused for 1 s", FalseAlarm.STANDBYS_PAUSE);

    /** Name in the report. */
    final String label;

    /** Target for the median of the times without commits, in seconds. */
    final double median;

    /** Target for the longest one. */
    final double worst;

    /** Begins the outage. */
    final Step end;

    /** Prepares the cluster for the next outage. */
    final Step repair;

    /** The fault, if it must not replace the primary. Such a cause has no steps. */
    final Optional<FalseAlarm> falseAlarm;

    Cause(String label, double median, double worst, Step end, Step repair) {
        this(label, median, worst, end, repair, Optional.empty());
    }

    Cause(String label, FalseAlarm alarm) {
        this(label, Row.NO_LIMIT, Row.NO_LIMIT, (cluster, old) -> {}, (cluster, old) -> {}, Optional.of(alarm));
    }

    Cause(String label, double median, double worst, Step end, Step repair, Optional<FalseAlarm> falseAlarm) {
        this.label = label;
        this.median = median;
        this.worst = worst;
        this.end = end;
        this.repair = repair;
        this.falseAlarm = falseAlarm;
    }

    /** What is done to the cluster. The server was the primary before the outage. */
    @FunctionalInterface
    interface Step {
        void run(FailoverCluster cluster, TestNode server) throws Exception;
    }

    /** Whether Patroni is measured too. */
    boolean isCompared() {
        return this == KILL || this == SWITCHOVER || this == ISOLATION || this == FREEZE;
    }

    /** Whether the old primary is always a standby after the repair. */
    boolean replacesPrimary() {
        return isCompared() || this == FIRST_KILL || this == LOWEST_TTL || this == LOADED_KILL || this == ENGINE_CRASH;
    }

    /** The causes with the given names; all if there are no names. */
    static Set<Cause> named(Set<String> names) {
        return names.isEmpty()
                ? EnumSet.allOf(Cause.class)
                : names.stream()
                        .map(name -> valueOf(name.toUpperCase(Locale.ROOT)))
                        .collect(Collectors.toCollection(() -> EnumSet.noneOf(Cause.class)));
    }

    /** The name in CAUSES=, and of files. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
