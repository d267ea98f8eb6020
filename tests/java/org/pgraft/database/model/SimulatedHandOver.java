package org.pgraft.database.model;

import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.localserver.HandOverSteps;

/**
 * The steps of {@code hand_over.c}, without its last deadline. Some steps get stuck, so that only an order of the
 * engine ends them.
 */
final class SimulatedHandOver implements HandOverSteps {
    /** The default of {@code pgraft.pooler_timeout}. */
    private static final long POOLER_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The engine must be faster than {@code LAST_DEADLINE_NS}. */
    private static final long STUCK_NANOS_MAX = TimeUnit.SECONDS.toNanos(15);

    private final SimulatedMachine machine;
    private Order order = Order.NONE;
    private Step step = Step.NONE;
    private State state = State.DONE;
    private boolean stuck;
    private long sinceNanos = 1;
    private long interruptedNanos;
    private long seenNanos;

    /** The time of the first order that the engine has given in this step; 0 before that. */
    private long orderedNanos;

    SimulatedHandOver(SimulatedMachine machine) {
        this.machine = machine;
    }

    /** Called in each tick of a primary. Returns whether it shuts down now. */
    boolean tick(boolean wanted) {
        seenNanos = machine.member.nanos();
        final Step ordered = wanted ? order.last() : Step.NONE;
        final Step last = ordered != Step.NONE && step.compareTo(Step.POOLERS) > 0 ? Step.RESTART : ordered;
        if (step.compareTo(last) > 0) {
            begin(last.compareTo(Step.TRIAL) >= 0 ? Step.TRIAL : Step.NONE);
        }
        while ((state = check()) == State.DONE && step.compareTo(last) < 0) {
            begin(Step.values()[step.ordinal() + 1]);
        }
        return step == Step.RESTART;
    }

    private void begin(Step next) {
        step = next;
        state = State.WAITS;
        stuck = next.compareTo(Step.POOLERS) >= 0 && machine.cluster.world.happens(0.05);
        sinceNanos = Math.max(seenNanos, sinceNanos + 1);
        interruptedNanos = 0;
        orderedNanos = 0;
    }

    private State check() {
        if (state == State.DONE || step == Step.NONE || order.abandoned() == sinceNanos) {
            return State.DONE;
        }
        if (!stuck) {
            return machine.cluster.world.happens(0.7) ? State.DONE : State.WAITS;
        }
        if (order.interrupted() == sinceNanos && interruptedNanos == 0) {
            interruptedNanos = seenNanos;
        }
        return step == Step.POOLERS && seenNanos - sinceNanos > POOLER_NANOS ? State.BLOCKED : State.WAITS;
    }

    @Override
    public Optional<Progress> progress() {
        return Optional.of(new Progress(step, state, sinceNanos, 0, interruptedNanos, seenNanos));
    }

    @Override
    public void order(Order next) {
        order = next;
        orderedNanos = orderedNanos == 0 ? seenNanos : orderedNanos;
        final boolean abandons = next.abandoned() == sinceNanos;
        machine.cluster.require(step != Step.COMMITS || !abandons, "a switchover ends sessions that are committing");
        final boolean ends = abandons || step.compareTo(next.last()) > 0 || next.interrupted() != 0;
        machine.cluster.require(
                !stuck || state == State.DONE || ends || seenNanos - orderedNanos < STUCK_NANOS_MAX,
                "a step of a switchover holds back clients for too long");
    }
}
