package org.pgraft.failover.service;

import java.util.concurrent.TimeUnit;
import org.pgraft.failover.PostgresServer.Probe;
import org.pgraft.failover.ServerReport.Fault;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out that clients cannot use this server, although its engine works. A process of the server takes the steps of
 * a client from time to time ({@code native/worker/probe.c}). If it makes no progress for a while, its current step is
 * what fails.
 *
 * <p>On an overloaded machine, everything takes longer, and another server would not help. So only the time counts in
 * which this thread could run as planned.
 *
 * <p>Not thread-safe; the thread of {@link FailoverService}.
 */
final class ClientProbe {
    private static final Logger LOG = LoggerFactory.getLogger(ClientProbe.class);

    /** The pause between two attempts, as in {@code probe.c}. */
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** How long a step may make no progress. */
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Longer intervals between two rounds count as this one. */
    private static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(Rounds.RARE_MILLIS);

    private long progressNanos;
    private long lastNanos;
    private long waitedNanos;
    private Fault fault = Fault.NONE;

    /** Returns what is wrong. Called in each round. */
    Fault check(Probe probe, long nowNanos) {
        waitedNanos += Math.min(nowNanos - lastNanos, ROUND_NANOS);
        lastNanos = nowNanos;
        // Before the first success, the reason can be an unusual configuration, for example of a firewall.
        if (probe.progressNanos() != progressNanos || progressNanos == 0) {
            progressNanos = probe.progressNanos();
            waitedNanos = 0;
        }
        // The pause is part of the first step.
        final long limit = LIMIT_NANOS + (probe.next() == Fault.CONNECTIONS ? PAUSE_NANOS : 0);
        final Fault found = waitedNanos > limit ? probe.next() : Fault.NONE;
        if (found != fault) {
            LOG.warn(
                    found == Fault.NONE ? "this server works normally again" : "this server does not work normally: {}",
                    found.obstacle().cause());
        }
        fault = found;
        return found;
    }
}
