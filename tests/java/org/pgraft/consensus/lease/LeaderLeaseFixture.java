package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.node.runtime.ManualScheduler;
import org.pgraft.store.LeaderLeaseRecord;

/** The leader lease of node 1, with a simulated clock and simulated voters. */
abstract class LeaderLeaseFixture {
    static final long MS = TimeUnit.MILLISECONDS.toNanos(1);
    static final long LEASE = 800;
    static final long INTERVAL = 100;

    final List<String> events = new ArrayList<>();
    final FakeQuorum quorum = new FakeQuorum();
    final RecordingPublisher publisher = new RecordingPublisher();
    final ManualScheduler thread = new ManualScheduler();
    long now = 1_000_000 * MS;
    long wallOffsetMillis = 0;

    /** When the connections were established on which the followers respond to log messages. */
    long connectedAt;

    final LeaderLease lease = new LeaderLease(
            1,
            quorum,
            publisher,
            () -> now,
            () -> now / MS + wallOffsetMillis,
            thread,
            LEASE,
            INTERVAL,
            (kind, detail) -> events.add(kind + " " + detail));

    void acquireLease() {
        quorum.setLeaderTerm(7);
        lease.ready();
        pass(INTERVAL);
        assertEquals(7, lease.heldTerm(now), "the lease must be valid");
    }

    /** Advances the clock in steps that are shorter than the renewal interval. */
    void pass(long millis) {
        final long end = now + millis * MS;
        while (now < end) {
            now = Math.min(end, now + 50 * MS);
            thread.runDue(now);
        }
    }

    final class FakeQuorum implements LeaseQuorum {
        final List<String> log = new ArrayList<>();
        final List<Long> sentAt = new ArrayList<>();
        final Map<Integer, Long> terms = new HashMap<>();
        final List<Runnable> inTransit = new ArrayList<>();
        List<Set<Integer>> configurations = List.of(Set.of(1, 2, 3));
        Optional<LeaderLeaseRecord> last = Optional.empty();
        Runnable onRelease = () -> {};
        boolean commits = true;
        boolean stalled;
        boolean delayed;
        private long readyTerm;

        void setLeaderTerm(long term) {
            readyTerm = term;
            for (int voter = 2; voter <= 5; voter++) {
                if (!silentVoters.contains(voter)) {
                    terms.put(voter, term);
                }
            }
        }

        private final java.util.Set<Integer> silentVoters = new java.util.HashSet<>();

        void silence(int voter) {
            silentVoters.add(voter);
            terms.remove(voter);
        }

        void deliver() {
            inTransit.forEach(Runnable::run);
            inTransit.clear();
        }

        @Override
        public long readyTerm() {
            return readyTerm;
        }

        @Override
        public List<Set<Integer>> configurations() {
            return configurations;
        }

        /** The voters that respond to log messages, and the terms that they confirm. */
        final Map<Integer, Long> followers = new HashMap<>();

        long heartbeatAt;

        @Override
        public void sendHeartbeats() {
            heartbeatAt = now;
            followers.forEach((node, term) -> lease.responded(node, term, connectedAt, now));
        }

        /** When each node last confirmed a lower term; by default now. */
        final Map<Integer, Long> earlier = new HashMap<>();

        @Override
        public CompletableFuture<LeaseAck> confirm(int node, long timeoutNanos) {
            sentAt.add(now);
            if (unreachable == node) {
                throw new IllegalStateException("node " + node + " is unreachable");
            }
            final CompletableFuture<LeaseAck> response = new CompletableFuture<>();
            final Long term = terms.get(node);
            if (term == null) {
                return response;
            }
            final LeaseAck ack = new LeaseAck(term, earlier.getOrDefault(node, now));
            if (delayed) {
                inTransit.add(() -> response.complete(ack));
            } else {
                response.complete(ack);
            }
            return response;
        }

        int unreachable;

        /** When the voters last changed; by default long ago. */
        long votersChanged;

        @Override
        public long votersChangedNanos() {
            return votersChanged;
        }

        @Override
        public LeaseAck confirmOwn() {
            return new LeaseAck(readyTerm, earlier.getOrDefault(1, now));
        }

        @Override
        public Optional<LeaderLeaseRecord> lastAcquired() {
            return last;
        }

        @Override
        public CompletableFuture<Boolean> acquire(long term, long leaseMillis) {
            log.add("acquire " + term + (leaseMillis == LEASE ? "" : " for " + leaseMillis + " ms"));
            return commits ? CompletableFuture.completedFuture(true) : new CompletableFuture<>();
        }

        @Override
        public CompletableFuture<Boolean> release(long term) {
            onRelease.run();
            log.add("release " + term);
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public boolean logIsStalled() {
            return stalled;
        }
    }

    static final class RecordingPublisher implements LeasePublisher {
        /** The lease has expired when it arrives here. */
        boolean late;

        final List<Long> published = new ArrayList<>();
        final List<Integer> cleared = new ArrayList<>();

        @Override
        public void publishStore(long generation) {}

        @Override
        public boolean publish(long term, long expiryNanos) {
            published.add(expiryNanos);
            return !late;
        }

        @Override
        public void clear(int reason) {
            cleared.add(reason);
        }

        long lastExpiry() {
            return published.getLast();
        }
    }
}
