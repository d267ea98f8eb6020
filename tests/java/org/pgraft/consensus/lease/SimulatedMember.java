package org.pgraft.consensus.lease;

import static org.pgraft.consensus.lease.LeaseSimulation.ELECTION_MILLIS;
import static org.pgraft.consensus.lease.LeaseSimulation.INTERVAL_MILLIS;
import static org.pgraft.consensus.lease.LeaseSimulation.LEASE_MILLIS;
import static org.pgraft.consensus.lease.LeaseSimulation.MS;
import static org.pgraft.consensus.lease.LeaseSimulation.TICK;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.pgraft.consensus.lease.LeaseSimulation.Mutation;
import org.pgraft.consensus.lease.LeaseSimulation.Overlap;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.node.runtime.ManualScheduler;
import org.pgraft.store.LeaderLeaseRecord;
import org.pgraft.store.VersionedRecord;

/** A member of a {@link LeaseSimulation}: the real leader lease on a simple implementation of Raft. */
public final class SimulatedMember implements LeaseQuorum, LeasePublisher {
    /** Just below the documented tolerance. */
    private static final double CLOCK_RATE_DIFFERENCE = 0.24;

    /**
     * An entry of the log: an acquisition or release of the lease, a change of the failover state, or the first entry
     * of a leader.
     */
    private record Entry(long term, Optional<LeaderLeaseRecord> lease, Optional<VersionedRecord> change) {}

    /** What else runs in the engine of a member. */
    public interface Listener {
        /** A change of the failover state is committed. After a restart, all changes are applied again. */
        default void apply(VersionedRecord change) {}

        default void leaderChanged() {}

        default void followerResponded(int node, long sentNanos) {}
    }

    private final int id;
    private final LeaseSimulation simulation;
    private final List<SimulatedMember> members;
    private final Mutation mutation;
    private final double clockRate;
    private final long clockOffset;
    private Supplier<Listener> engines = () -> new Listener() {};

    // Durable.
    private long term;
    private int votedFor;
    private List<Entry> log = List.of();

    // Lost in a restart.
    private int run;
    private Listener listener;
    private long heardNanos;
    private Optional<LeaderLeaseRecord> acquired;
    private long startedNanos;
    private ManualScheduler scheduler;
    private LeaseVoter voter;
    private LeaderLease lease;
    private boolean leads;
    private int leaderId;
    private int committed;
    private final Set<Integer> votes = new HashSet<>();
    private final Map<Integer, Integer> matching = new HashMap<>();
    private final Map<Integer, ShortHeartbeats> shortHeartbeats = new HashMap<>();
    private final Map<Integer, CompletableFuture<Boolean>> uncommitted = new HashMap<>();

    private long pausedUntil;
    private long downUntil;

    /** When this member starts an election if it hears nothing. */
    private long electionAt;

    /** What the sessions on this node see, even if its engine is paused or has crashed. */
    private long leaseUntilNanos;

    SimulatedMember(int id, LeaseSimulation simulation, Mutation mutation) {
        this.id = id;
        this.simulation = simulation;
        this.members = simulation.members();
        this.mutation = mutation;
        this.clockRate = 1 + simulation.random().nextDouble() * CLOCK_RATE_DIFFERENCE;
        this.clockOffset = simulation.random().nextLong(1000 * LeaseSimulation.DURATION);
        start();
    }

    private void start() {
        run++;
        startedNanos = nanos();
        scheduler = new ManualScheduler();
        scheduler.runDue(nanos());
        resetElectionTimer();
        voter = new LeaseVoter(this::nanos);
        lease = new LeaderLease(
                id,
                this,
                this,
                this::nanos,
                () -> nanos() / MS,
                scheduler,
                LEASE_MILLIS,
                INTERVAL_MILLIS,
                (kind, detail) -> {});
        leads = false;
        leaderId = 0;
        committed = 0;
        leaseUntilNanos = 0;
        acquired = Optional.empty();
        listener = engines.get();
    }

    public int id() {
        return id;
    }

    /** The clock of this member. */
    public long nanos() {
        return nanosAt(simulation.now());
    }

    /** The same at a true time. */
    public long nanosAt(long time) {
        return clockOffset + (long) (time * clockRate);
    }

    public LeaderLease lease() {
        return lease;
    }

    /** The leader as far as this member knows, 0 if there is none. */
    public int leader() {
        return leaderId;
    }

    /** When the last message of a leader has arrived. */
    public long heardNanos() {
        return heardNanos;
    }

    /** The threads of the engine. */
    public ManualScheduler scheduler() {
        return scheduler;
    }

    /** Whether the engine does nothing, because it is paused or has ended. */
    boolean isPaused() {
        return simulation.now() < pausedUntil;
    }

    /** Whether the engine has ended, and has not started again yet. */
    public boolean isDown() {
        return simulation.now() < downUntil;
    }

    /** Creates a listener now, and at each later start. */
    public void onStart(Supplier<Listener> engine) {
        engines = engine;
        listener = engine.get();
    }

    /** Appends a change of the failover state. The caller has checked that this member has the leader lease. */
    public CompletableFuture<Boolean> propose(VersionedRecord change) {
        // Followers learn of the commit at once. A fast election exposes a wait that is too short.
        return append(Optional.empty(), Optional.of(change)).whenComplete((done, failure) -> replicate());
    }

    private void applyUpTo(int index) {
        while (committed < index) {
            final Entry entry = log.get(committed++);
            acquired = entry.lease().or(() -> acquired);
            entry.change().ifPresent(listener::apply);
        }
    }

    private void setLeader(int node) {
        if (leaderId != node) {
            leaderId = node;
            listener.leaderChanged();
        }
    }

    void pause(long nanos) {
        pausedUntil = Math.max(downUntil, simulation.now() + nanos);
    }

    /** Ends the engine now, and starts it later. */
    public void restartAfter(long nanos) {
        pause(nanos);
        downUntil = pausedUntil;
        final int ended = ++run;
        simulation.at(downUntil, () -> {
            if (run == ended) {
                start();
            }
        });
    }

    /** Runs a task after some time, unless the engine has ended. */
    public void later(long nanos, Runnable task) {
        final int inRun = run;
        simulation.at(simulation.now() + nanos, () -> execute(inRun, task));
    }

    boolean leads() {
        return leads;
    }

    /** Releases the lease, and lets another member start an election. This member can give up while that runs. */
    public void transferTo(SimulatedMember successor, long patienceMillis) {
        final long released = term;
        lease.release().thenAccept(committed -> {
            successor.deliver(this, successor::requestVotes);
            if (committed) {
                later(patienceMillis * MS, () -> lease.resume(released));
            }
        });
    }

    /** Runs what is due. */
    void tick() {
        scheduler.runDue(nanos());
        if (!leads && simulation.now() >= electionAt) {
            requestVotes();
        }
    }

    private void resetElectionTimer() {
        electionAt =
                simulation.now() + ELECTION_MILLIS * MS + simulation.random().nextLong(ELECTION_MILLIS * MS / 2);
    }

    /**
     * Runs a task of this member on arrival of a message, unless the member has been restarted. Returns false if the
     * message is lost.
     */
    public boolean deliver(SimulatedMember from, Runnable task) {
        if (from != this && simulation.loses(from.id, id)) {
            return false;
        }
        later(from == this ? 0 : simulation.messageNanos(), task);
        return true;
    }

    private void execute(int inRun, Runnable task) {
        if (inRun != run) {
            return;
        }
        if (simulation.now() < pausedUntil) {
            simulation.at(pausedUntil + simulation.random().nextLong(TICK), () -> execute(inRun, task));
            return;
        }
        scheduler.runDue(nanos());
        task.run();
        scheduler.runDue(nanos());
    }

    private void follow(long newTerm) {
        if (newTerm > term) {
            term = newTerm;
            votedFor = 0;
            leads = false;
            setLeader(0);
            lease.lost();
        }
    }

    void requestVotes() {
        resetElectionTimer();
        follow(term + 1);
        votedFor = id;
        votes.clear();
        votes.add(id);
        final long candidacy = term;
        final List<Entry> own = log;
        for (SimulatedMember other : members) {
            if (other != this) {
                other.deliver(this, () -> other.vote(this, candidacy, own));
            }
        }
    }

    private void vote(SimulatedMember candidate, long candidacy, List<Entry> candidateLog) {
        follow(candidacy);
        if (term == candidacy && (votedFor == 0 || votedFor == candidate.id) && !isNewer(log, candidateLog)) {
            votedFor = candidate.id;
            resetElectionTimer();
            candidate.deliver(this, () -> candidate.receiveVote(id, candidacy));
        }
    }

    private void receiveVote(int from, long candidacy) {
        if (term == candidacy && !leads && votes.add(from) && votes.size() > members.size() / 2) {
            leads = true;
            setLeader(id);
            matching.clear();
            shortHeartbeats.clear();
            uncommitted.clear();
            append(Optional.empty(), Optional.empty());
        }
    }

    private static boolean isNewer(List<Entry> log, List<Entry> than) {
        final long lastTerm = log.isEmpty() ? 0 : log.getLast().term();
        final long otherTerm = than.isEmpty() ? 0 : than.getLast().term();
        return lastTerm > otherTerm || lastTerm == otherTerm && log.size() > than.size();
    }

    private CompletableFuture<Boolean> append(Optional<LeaderLeaseRecord> record, Optional<VersionedRecord> change) {
        final List<Entry> longer = new ArrayList<>(log);
        longer.add(new Entry(term, record, change));
        log = List.copyOf(longer);
        final CompletableFuture<Boolean> done = new CompletableFuture<>();
        uncommitted.put(log.size(), done);
        replicate();
        return done;
    }

    /** Sends the log, which stands for both entries and heartbeats. */
    void replicate() {
        members.stream().filter(other -> other != this).forEach(this::replicate);
    }

    private void replicate(SimulatedMember other) {
        final long leaderTerm = term;
        final List<Entry> entries = log;
        final int commitIndex = committed;
        final long sentNanos = nanos();
        other.deliver(this, () -> other.receive(this, leaderTerm, entries, commitIndex, sentNanos));
    }

    private void receiveShort(SimulatedMember leader, long leaderTerm, long sentNanos) {
        final long confirmed;
        if (ShortHeartbeats.mayAccept(leader.id, leaderTerm, leaderId, term)) {
            heardNanos = nanos();
            resetElectionTimer();
            confirmed = mutation == Mutation.SKIP_SHORT_CONFIRMATION_RECORD
                    ? term
                    : voter.confirm(() -> term, heardNanos).term();
        } else if (mutation == Mutation.CONFIRM_ANY_SHORT_HEARTBEAT) {
            confirmed = leaderTerm;
        } else {
            receive(leader, leaderTerm, List.of(), 0, sentNanos);
            return;
        }
        leader.deliver(this, () -> leader.receiveResponse(id, leaderTerm, 0, confirmed, sentNanos));
    }

    private void receive(
            SimulatedMember leader, long leaderTerm, List<Entry> entries, int commitIndex, long sentNanos) {
        final long receivedNanos = nanos();
        follow(leaderTerm);
        final boolean accepted = term == leaderTerm;
        if (accepted && isNewer(entries, log)) {
            log = entries;
        }
        if (accepted) {
            setLeader(leader.id);
            heardNanos = receivedNanos;
            resetElectionTimer();
            applyUpTo(commitIndex);
        }
        later(simulation.fsyncNanos(), () -> {
            final long confirmed = mutation == Mutation.SKIP_CONFIRMATION_RECORD
                    ? term
                    : voter.confirm(() -> term, receivedNanos).term();
            final ShortHeartbeats position =
                    accepted ? new ShortHeartbeats(sentNanos, log.size(), committed) : ShortHeartbeats.NONE;
            leader.deliver(this, () -> {
                if (leader.term == leaderTerm) {
                    leader.shortHeartbeats.put(id, position);
                }
                leader.receiveResponse(id, leaderTerm, accepted ? entries.size() : 0, confirmed, sentNanos);
            });
        });
    }

    private void receiveResponse(int from, long leaderTerm, int matched, long confirmed, long sentNanos) {
        lease.responded(
                from,
                mutation == Mutation.COUNT_OTHER_TERMS ? term : confirmed,
                0,
                mutation == Mutation.TAKE_TIME_AFTER_SENDING ? nanos() : sentNanos);
        listener.followerResponded(from, sentNanos);
        if (confirmed > term) {
            // A leader does not step down immediately.
            later(simulation.random().nextLong(500 * MS), () -> follow(confirmed));
        }
        if (leads && term == leaderTerm) {
            matching.merge(from, matched, Math::max);
            commit();
        }
    }

    private void commit() {
        final List<Integer> descending = new ArrayList<>(matching.values());
        descending.add(log.size());
        descending.sort(Comparator.reverseOrder());
        final int majority = members.size() / 2;
        final int index = descending.size() > majority ? descending.get(majority) : 0;
        if (index > committed && log.get(index - 1).term() == term) {
            applyUpTo(index);
            lease.ready();
            for (int done : new TreeSet<>(uncommitted.keySet())) {
                if (done <= index) {
                    uncommitted.remove(done).complete(true);
                }
            }
        }
    }

    @Override
    public long readyTerm() {
        return leads && committed > 0 && log.get(committed - 1).term() == term ? term : 0;
    }

    @Override
    public List<Set<Integer>> configurations() {
        final Set<Integer> voters = new HashSet<>();
        members.forEach(member -> voters.add(member.id));
        return List.of(voters);
    }

    @Override
    public void sendHeartbeats() {
        final long leaderTerm = term;
        final long now = nanos();
        for (SimulatedMember other : members) {
            if (shortHeartbeats.getOrDefault(other.id, ShortHeartbeats.NONE).maySend(now, log.size(), committed)) {
                other.deliver(this, () -> other.receiveShort(this, leaderTerm, now));
            } else if (other != this) {
                replicate(other);
            }
        }
    }

    @Override
    public CompletableFuture<LeaseAck> confirm(int node, long timeoutNanos) {
        final CompletableFuture<LeaseAck> answer = new CompletableFuture<>();
        final SimulatedMember other = members.get(node - 1);
        other.deliver(this, () -> {
            final LeaseAck ack = other.voter.confirm(() -> other.term);
            final long age = other.nanos() - ack.earlierNanos();
            deliver(other, () -> answer.complete(new LeaseAck(ack.term(), nanos() - age)));
        });
        return answer;
    }

    @Override
    public LeaseAck confirmOwn() {
        return voter.confirm(() -> term);
    }

    @Override
    public long votersChangedNanos() {
        return startedNanos;
    }

    @Override
    public Optional<LeaderLeaseRecord> lastAcquired() {
        return acquired;
    }

    @Override
    public CompletableFuture<Boolean> acquire(long leaderTerm, long leaseMillis) {
        return appendLease(leaderTerm, leaseMillis, false);
    }

    @Override
    public CompletableFuture<Boolean> release(long leaderTerm) {
        return appendLease(leaderTerm, LEASE_MILLIS, true);
    }

    private CompletableFuture<Boolean> appendLease(long leaderTerm, long leaseMillis, boolean released) {
        return leads && term == leaderTerm
                ? append(Optional.of(new LeaderLeaseRecord(id, term, leaseMillis, released)), Optional.empty())
                : CompletableFuture.completedFuture(false);
    }

    @Override
    public boolean logIsStalled() {
        return false;
    }

    @Override
    public boolean publish(long leaseTerm, long expiryNanos) {
        leaseUntilNanos = expiryNanos;
        simulation.countLease(leaseTerm);
        for (SimulatedMember other : members) {
            if (other != this && other.leaseUntilNanos > other.nanos()) {
                throw new Overlap("nodes " + id + " and " + other.id + " have a lease at the same time, " + simulation);
            }
        }
        return true;
    }

    @Override
    public void publishStore(long generation) {}

    @Override
    public void clear(int reason) {
        leaseUntilNanos = 0;
    }
}
