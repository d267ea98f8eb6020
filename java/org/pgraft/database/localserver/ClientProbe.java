package org.pgraft.database.localserver;

import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.pgraft.database.localserver.PostgresServer.Probe;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.shared.os.BusyDisk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out that clients cannot use this server, although its engine works. A process of the server takes the steps of
 * a client from time to time ({@code native/probe/probe.c}). If it makes no progress for a while, its current step is
 * what fails.
 *
 * <p>On an overloaded machine, everything takes longer, and another server would not help. So only the time counts in
 * which this thread could run as planned. For the same reason, a {@link BusyDisk} gets much more time.
 *
 * <p>Not thread-safe; the thread of {@code FailoverService}.
 */
public final class ClientProbe {
    private static final Logger LOG = LoggerFactory.getLogger(ClientProbe.class);

    /** The pause between two attempts, as in {@code probe.c}. */
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** How long a step may make no progress. */
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** An interval between two rounds counts up to this, or up to the planned one if that is longer. */
    private static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final Predicate<Fault> isDiskBusy;

    private long progressNanos;
    private long lastNanos;
    private long waitedNanos;
    private Fault fault = Fault.NONE;

    /** @param isDiskBusy whether the disk that a step needs is busy */
    public ClientProbe(Predicate<Fault> isDiskBusy) {
        this.isDiskBusy = isDiskBusy;
    }

    /** Whether the probe should have made progress by now. */
    public boolean isLate() {
        return waitedNanos > PAUSE_NANOS + ROUND_NANOS;
    }

    /**
     * Returns what is wrong. Called in each round.
     *
     * @param plannedMillis the planned time since the last round
     */
    public Fault check(Probe probe, long plannedMillis, long nowNanos) {
        final long counted =
                Math.min(nowNanos - lastNanos, Math.max(ROUND_NANOS, TimeUnit.MILLISECONDS.toNanos(plannedMillis)));
        final boolean waits = isLate()
                && probe.progressNanos() == progressNanos
                && (probe.next() == Fault.WAL || probe.next() == Fault.DATA);
        waitedNanos = BusyDisk.count(waitedNanos, counted, () -> waits && isDiskBusy.test(probe.next()));
        lastNanos = nowNanos;
        // Before the first success, the reason can be an unusual configuration, for example of a firewall.
        if (probe.progressNanos() != progressNanos || progressNanos == 0) {
            progressNanos = probe.progressNanos();
            waitedNanos = Math.min(counted, nowNanos - progressNanos);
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
