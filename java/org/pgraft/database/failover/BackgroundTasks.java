package org.pgraft.database.failover;

import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.runtime.BootClock;

/**
 * Continues the work that runs on other threads: the search in the WAL archive, the loading of blocks, and the tests of
 * connections. Their results appear in later rounds.
 *
 * <p>Not thread-safe; the thread of the rounds.
 */
final class BackgroundTasks {
    private final MachineAccess machine;
    private final ClusterKnowledge known;
    private final BootClock clock;
    private boolean wasReceiving;

    BackgroundTasks(RoundContext context) {
        machine = context.machine();
        known = context.known();
        clock = context.clock();
    }

    /** @param desired what the server shall do */
    void round(Observation seen, Desired desired) {
        searchArchive(seen.own(), seen.state());
        prewarm(seen.own(), seen.state(), desired);
        testConnections(seen);
    }

    /** A recovery skips timelines, which the old generation can have archived. */
    private void searchArchive(ServerReport own, FailoverState state) {
        machine.archive()
                .round(
                        Math.max(
                                state.isRecovering() ? 0 : state.epoch(),
                                own.end().epoch()),
                        clock.nanos());
    }

    /** Only a standby that can take over needs the blocks of the primary. Loading them must not delay replay. */
    private void prewarm(ServerReport own, FailoverState state, Desired desired) {
        final boolean needed =
                desired.action() == Desired.Action.FOLLOW && own.member().priority() > 0 && !known.isBehind(own.node());
        machine.prewarmer()
                .round(
                        needed ? state.primary() : 0,
                        state.orders().successor(),
                        state.version(),
                        own.flushed().position());
    }

    /** The tests pause for an outage. The end of the WAL stream is the first sign of a failed primary. */
    private void testConnections(Observation seen) {
        final boolean receiving = seen.own().upstream().receiving();
        final boolean served = seen.view().served();
        if (!served || seen.state().orders().successor() != 0 || (wasReceiving && !receiving)) {
            machine.connections().pause(clock.nanos());
        }
        wasReceiving = receiving;
        machine.connections().round(seen.view(), served && !machine.cutovers().isBusy(), clock.nanos());
    }
}
