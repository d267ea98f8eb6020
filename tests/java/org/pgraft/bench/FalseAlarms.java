package org.pgraft.bench;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FalseAlarm;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;

/**
 * Counts how often a short fault replaces the primary, ends sessions, or causes Raft elections. The Raft leader is
 * alternately on the node of the primary and on another one.
 */
final class FalseAlarms {
    /** An election that the fault causes begins within this time. */
    private static final long OBSERVE_MILLIS = 2000;

    private final FailoverBench bench;
    private final Cause cause;
    private final FalseAlarm alarm;
    private final int runs;
    private final List<Double> gaps = new ArrayList<>();
    private int replaced;
    private int endedSessions;
    private long elections;

    FalseAlarms(FailoverBench bench, Cause cause) {
        this.bench = bench;
        this.cause = cause;
        this.alarm = cause.falseAlarm.orElseThrow();
        this.runs = bench.options().outages().orElse(Failovers.RUNS);
    }

    /** Measures, and adds the rows. */
    void run() throws Exception {
        bench.measureWithFaultyDisks(Failovers.LOG, cluster -> {
            Optional<String> obstacle = alarm.obstacle(cluster);
            if (obstacle.isPresent()) {
                System.out.println(cause.label + " is not measured: " + obstacle.get());
                return;
            }
            TableLoad.during(cluster, Failovers.CLIENTS, Failovers.PAUSE_MILLIS, load -> {
                        for (int run = 1; run <= runs; run++) {
                            inject(cluster, load, run);
                        }
                    })
                    .assertKept();
        });
        if (gaps.isEmpty()) {
            return;
        }
        String title = cause.label + " (" + runs + " times): ";
        bench.add(new Row(title + "new primaries", "0", replaced + " of " + runs, "", "", replaced == 0));
        bench.add(new Row(title + "sessions ended", "0", Integer.toString(endedSessions), "", "", endedSessions == 0));
        bench.add(new Row(title + "Raft elections", "", Long.toString(elections), "", "", null));
        bench.add(Row.figure(title + "time without commits, worst", Collections.max(gaps), "s"));
    }

    private void inject(FailoverCluster cluster, TableLoad load, int run) throws Exception {
        // otherwise no standby could take over
        cluster.awaitRecordedQuorum();
        TestNode primary = cluster.primary();
        final long epoch = cluster.epoch();
        TestNode leader =
                run % 2 == 1 ? primary : cluster.cluster().others(primary).get(0);
        cluster.makeLeader(leader);
        load.awaitMore(Failovers.ROWS);
        final long term = term(cluster);
        final int endedBefore = load.endedSessions();
        load.resetGap();
        final Instant begin = Instant.now();
        alarm.inject(cluster, primary, length());
        Thread.sleep(OBSERVE_MILLIS);
        load.awaitMore(Failovers.ROWS);
        gaps.add(load.longestGap().seconds());
        boolean isReplaced = cluster.newPrimariesAfter(epoch) > 0;
        int ended = load.endedSessions() - endedBefore;
        long terms = electionsAfter(cluster, term);
        System.out.printf(
                "pgraft, %s %d, primary %s, leader %s: %s, %d sessions ended, %d Raft elections,"
                        + " %.2f s without commits%n",
                cause.label,
                run,
                primary,
                leader,
                isReplaced ? "new primary" : "same primary",
                ended,
                terms,
                gaps.get(run - 1));
        replaced += isReplaced ? 1 : 0;
        endedSessions += ended;
        elections += terms;
        if (isReplaced || ended > 0 || terms > 0) {
            System.out.println("server logs: " + bench.saveLog(cluster, cause + "-" + run, begin, Instant.now()));
        }
    }

    private Duration length() {
        return switch (alarm) {
            case PAUSE, DISK_STALL, CONNECTION_RESET -> Duration.ofMillis(500);
            case STANDBYS_PAUSE -> Duration.ofSeconds(1);
            case BUSY_CORE, CPU_QUOTA, PACKET_LOSS -> Duration.ofSeconds(5);
        };
    }

    /** Number of Raft terms after the given one, except those that began with a leadership transfer. */
    private static long electionsAfter(FailoverCluster cluster, long first) throws InterruptedException {
        long current = term(cluster);
        List<List<String>> transfers = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            transfers.addAll(Await.value(
                    node + " shows its events",
                    () -> node.rows("SELECT detail FROM pgraft.events WHERE kind = 'leader_lease_released'"),
                    found -> true));
        }
        return LongStream.range(first, current)
                .filter(ended -> !transfers.contains(List.of("in term " + ended)))
                .count();
    }

    private static long term(FailoverCluster cluster) throws InterruptedException {
        return Await.value(
                "the leader shows its term",
                () -> cluster.cluster().leader().number("SELECT pgraft_get_term()"),
                found -> true);
    }
}
