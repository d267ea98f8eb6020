package org.pgraft.consensus.lease;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.pgraft.node.settings.TestSettings;

/**
 * Runs {@link LeaderLease} and {@link LeaseVoter} on simulated members of a Raft group, whose clocks run at different
 * speeds. This class provides the time, the network and the faults. Two leases must never overlap.
 */
public final class LeaseSimulation {
    /**
     * An error in how the responses to log messages are counted. The fault tests detect the same ones, see
     * tests/mutations.
     */
    enum Mutation {
        NONE,
        COUNT_OTHER_TERMS,
        SKIP_CONFIRMATION_RECORD,
        TAKE_TIME_AFTER_SENDING,
        CONFIRM_ANY_SHORT_HEARTBEAT,
        SKIP_SHORT_CONFIRMATION_RECORD
    }

    /** What goes wrong. */
    public enum Faults {
        /**
         * Elections start at any time, messages are late or lost, disks are slow, and members are isolated, paused and
         * restarted.
         */
        ALL(1),
        /**
         * The same with a better network and better disks. A new leader is then fast enough to expose a wait that is
         * too short.
         */
        FEW_DELAYS(0.1),
        /** The same faults, but so few that long operations can end. */
        RARE(0.02),
        /** A member is paused for at most half an election timeout, or its connections are reset, or both. */
        HARMLESS(0),
        NONE(0);

        /** Scales how often messages are late or lost, and how often disks are slow. */
        private final double delays;

        Faults(double delays) {
            this.delays = delays;
        }
    }

    public static final long MS = TimeUnit.MILLISECONDS.toNanos(1);

    // The durations with the default settings.
    public static final long ELECTION_MILLIS = 1000;
    public static final long LEASE_MILLIS = TestSettings.unchanged().leaseMillis();
    static final long INTERVAL_MILLIS = 100;

    static final long TICK = 20 * MS;
    static final long DURATION = 60_000 * MS;

    /** The longest time until a connection works again after a reset. */
    private static final long RECONNECT = 100 * MS;

    private record Event(long at, int order, Runnable action) {}

    private final long seed;
    private final Random random;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingInt(Event::order));
    private final List<SimulatedMember> members = new ArrayList<>();
    private final Set<Long> leaseTerms = new HashSet<>();
    private Faults faults;
    private int scheduled;
    private long now;

    /** The member that can neither send nor receive; 0 if there is none. */
    private int isolated;

    public LeaseSimulation(long seed, int size, Faults faults) {
        this(seed, size, faults, Mutation.NONE);
    }

    LeaseSimulation(long seed, int size, Faults faults, Mutation mutation) {
        this.seed = seed;
        this.random = new Random(seed);
        this.faults = faults;
        for (int id = 1; id <= size; id++) {
            members.add(new SimulatedMember(id, this, mutation));
        }
    }

    /** Returns how many leaders had a lease. Throws an error if two had one at the same time. */
    public int run() {
        members.forEach(member -> at(random.nextLong(TICK), () -> tick(member)));
        if (faults == Faults.HARMLESS) {
            at(5 * ELECTION_MILLIS * MS, this::disturb);
        }
        while (now < DURATION) {
            step();
        }
        return leaseTerms.size();
    }

    /** Continues after {@link #run} without faults. Returns false if a condition does not hold after some minutes. */
    public boolean recover(BooleanSupplier recovered) {
        faults = Faults.NONE;
        isolated = 0;
        while (!recovered.getAsBoolean() && now < 5 * DURATION) {
            step();
        }
        return recovered.getAsBoolean();
    }

    private void step() {
        final Event next = events.remove();
        now = next.at();
        next.action().run();
    }

    /** Whether a serious fault may happen now. */
    public boolean mayFail() {
        return faults == Faults.RARE ? happens(0.2) : faults.delays > 0;
    }

    /** Whether the network connects two members. */
    public boolean connects(int one, int other) {
        return isolated != one && isolated != other;
    }

    private void tick(SimulatedMember member) {
        at(now + TICK, () -> tick(member));
        if (member.isPaused()) {
            return;
        }
        member.tick();
        if (mayFail()) {
            injectFault(member);
        } else if (faults == Faults.RARE && happens(0.002)) {
            isolated = 0;
        }
    }

    private void injectFault(SimulatedMember member) {
        if (happens(0.002)) {
            member.pause(random.nextLong(1500 * MS));
        } else if (happens(0.001)) {
            member.restartAfter(random.nextLong(1000 * MS));
        } else if (happens(0.003)) {
            isolated = isolated == 0 ? member.id() : 0;
            if (member.leads() && happens(0.5)) {
                // A successor is then ready as soon as the lease of this leader has expired.
                final SimulatedMember candidate = anyMember();
                at(
                        now + random.nextLong(LEASE_MILLIS * MS),
                        () -> candidate.deliver(candidate, candidate::requestVotes));
            }
        } else if (member.leads() && happens(0.002)) {
            member.transferTo(anyMember(), random().nextLong(200));
        } else if (member.leads() && happens(0.2)) {
            member.replicate();
        } else if (!member.leads() && happens(0.005)) {
            member.requestVotes();
        }
    }

    /** Isolates a leader for an election timeout, and lets another member start an election at once. */
    public void replace(SimulatedMember leader) {
        final SimulatedMember candidate = members.get(leader.id() % members.size());
        isolated = leader.id();
        candidate.later(0, candidate::requestVotes);
        at(now + ELECTION_MILLIS * MS, () -> isolated = 0);
    }

    /** Injects one harmless fault. The next one follows when the cluster has recovered. */
    private void disturb() {
        final SimulatedMember member = anyMember();
        if (happens(0.8)) {
            final long pause = 1 + random.nextLong(ELECTION_MILLIS * MS / 2);
            member.pause(pause);
            if (happens(0.5)) {
                at(now + random.nextLong(pause), () -> resetConnections(anyMember()));
            }
            // The followers of a leader that is paused so briefly start no election.
            final boolean election = !member.leads() && happens(0.3);
            if (election) {
                at(
                        now + random.nextLong(pause),
                        members.stream()
                                .filter(other -> other != member)
                                .findAny()
                                .orElseThrow()::requestVotes);
            }
            at(now + pause + (election ? 6 : 1) * ELECTION_MILLIS * MS, this::disturb);
        } else {
            resetConnections(member);
            // A closed connection may cause a Raft election.
            at(now + random.nextLong(2 * RECONNECT), anyMember()::requestVotes);
            at(now + 6 * ELECTION_MILLIS * MS, this::disturb);
        }
    }

    private void resetConnections(SimulatedMember member) {
        isolated = member.id();
        at(now + random.nextLong(RECONNECT), () -> isolated = 0);
    }

    private SimulatedMember anyMember() {
        return members.get(random.nextInt(members.size()));
    }

    /** The members, ordered by their ids, which start at 1. */
    public List<SimulatedMember> members() {
        return members;
    }

    public Random random() {
        return random;
    }

    /** The true time, which no member knows. */
    public long now() {
        return now;
    }

    /** Runs an action at a true time. */
    public void at(long time, Runnable action) {
        events.add(new Event(time, scheduled++, action));
    }

    public boolean happens(double probability) {
        return random.nextDouble() < probability;
    }

    boolean loses(int from, int to) {
        return happens(0.05 * faults.delays) || !connects(from, to);
    }

    long messageNanos() {
        return random.nextLong(happens(0.1 * faults.delays) ? 700 * MS : 5 * MS);
    }

    long fsyncNanos() {
        return happens(0.1 * faults.delays) ? random.nextLong(500 * MS) : 0;
    }

    void countLease(long term) {
        leaseTerms.add(term);
    }

    @Override
    public String toString() {
        return "after " + now / MS + " ms with seed " + seed + ", " + members.size() + " members and faults " + faults;
    }

    /** A lease was still valid when its successor began. */
    public static final class Overlap extends AssertionError {
        private static final long serialVersionUID = 1L;

        public Overlap(String message) {
            super(message);
        }
    }
}
