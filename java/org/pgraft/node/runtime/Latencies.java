package org.pgraft.node.runtime;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Histogram;
import java.util.List;

/**
 * Histograms of durations: commit of a batch, apply of a log entry, fsync of the log, and pauses of the worker.
 *
 * <p>Thread-safe and cheap.
 */
public final class Latencies {
    private static final double NANOS_PER_SECOND = 1e9;
    private static final double[] BUCKETS = {
        0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5
    };

    private final Histogram commit = histogram(
            "pgraft_log_commit_seconds", "Time from the proposal of a batch until the leader has applied it.");
    private final Histogram apply = histogram(
            "pgraft_log_apply_seconds",
            "Time to apply a log entry to the store, or several that are committed at the same time.");
    private final Histogram gcPause = histogram(
            "pgraft_gc_pause_seconds", "Duration of Java garbage collections, during which the worker stops.");
    private final Histogram roundDelay = histogram(
            "pgraft_worker_pause_seconds",
            "Delay of the worker's periodic rounds, caused by pauses of the process or the machine.");
    private final Histogram fsync = histogram("pgraft_log_fsync_seconds", "Duration of an fsync of this node's log.");

    private static Histogram histogram(String name, String help) {
        return Histogram.build().name(name).help(help).buckets(BUCKETS).create();
    }

    /** The leader has committed and applied a batch. */
    public void committed(long nanos) {
        commit.observe(nanos / NANOS_PER_SECOND);
    }

    /** This node has applied one or more entries in a transaction. */
    public void applied(long nanos) {
        apply.observe(nanos / NANOS_PER_SECOND);
    }

    /** This node has flushed its log. */
    public void fsynced(long nanos) {
        fsync.observe(nanos / NANOS_PER_SECOND);
    }

    /** A garbage collection has ended. */
    public void collected(long nanos) {
        gcPause.observe(nanos / NANOS_PER_SECOND);
    }

    /** A round of the worker started late. */
    public void roundDelayed(long nanos) {
        roundDelay.observe(nanos / NANOS_PER_SECOND);
    }

    public void register(CollectorRegistry registry) {
        List.of(commit, apply, fsync, gcPause, roundDelay).forEach(registry::register);
    }
}
