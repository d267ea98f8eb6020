package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.lease.SimulatedMember;
import org.pgraft.database.failover.ClusterAccess;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.database.failover.MachineAccess;
import org.pgraft.database.failover.NodeNames;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.VersionedRecord;

/** One run of an engine: connects the real {@link FailoverService} to a simulated member of the Raft group. */
final class SimulatedEngine implements ClusterAccess, SimulatedMember.Listener {
    private static final long RETRY = 25 * MS;
    private static final ByteBuffer NO_ANSWER = ByteBuffer.allocate(0);
    private static final ByteBuffer FAILED = Responses.error(Errors.wrongState("the request has failed", ""));

    final FailoverService service;

    private final FailoverSimulation cluster;
    private final SimulatedMember member;
    private final long startedAt;
    private VersionedRecord stored;

    /** What the leader does with a request. */
    private interface Handler {
        CompletableFuture<ByteBuffer> handle(SimulatedEngine leader) throws PgraftException;
    }

    SimulatedEngine(FailoverSimulation cluster, SimulatedMember member, MachineAccess local) {
        this.cluster = cluster;
        this.member = member;
        stored = cluster.initial;
        startedAt = cluster.world.now();
        service = new FailoverService(
                cluster.options(member.id()),
                local,
                this,
                member::nanos,
                () -> member.nanos() / MS,
                (kind, detail) -> cluster.log("n" + member.id() + " " + kind + " " + detail));
        service.begin(member.scheduler());
    }

    /** A change has no effect unless it is based on the current version. */
    @Override
    public void apply(VersionedRecord change) {
        if (change.version() == stored.version() + 1) {
            stored = change;
            cluster.commit(change);
        }
        service.applied();
    }

    @Override
    public void leaderChanged() {
        service.leaderChanged();
    }

    @Override
    public void followerResponded(int node, long sentNanos) {
        final long connected = Math.max(startedAt, cluster.machine(node).engine.startedAt);
        service.followerResponded(node, member.nanosAt(connected), sentNanos);
    }

    @Override
    public CompletableFuture<ByteBuffer> report(ByteBuffer server, long timeoutNanos) {
        final long sent = member.nanos();
        final CompletableFuture<ByteBuffer> response = expecting(NO_ANSWER, timeoutNanos);
        send(
                leader -> CompletableFuture.completedFuture(cluster.bug.granted(
                        leader.service.answer(server.duplicate(), leader.stored),
                        leader.lease().remainingNanos(leader.member.nanos()))),
                response);
        final CompletableFuture<ByteBuffer> answer =
                response.thenApply(bytes -> cluster.bug.received(bytes, member.nanos() - sent));
        answer.whenComplete((bytes, canceled) -> response.cancel(false));
        return answer;
    }

    /** A proposal can be delayed, so that it reaches a later leader, even after its timeout. */
    @Override
    public CompletableFuture<ByteBuffer> propose(Request request, long timeoutNanos) {
        final ReplaceRecord change = (ReplaceRecord) request;
        final VersionedRecord record = new VersionedRecord(change.version(), change.state());
        final CompletableFuture<ByteBuffer> response = expecting(FAILED, timeoutNanos);
        final boolean late = cluster.world.mayFail() && cluster.world.happens(0.1);
        member.later(
                late ? cluster.random.nextLong(timeoutNanos * 5 / 4) : 0,
                () -> send(leader -> leader.append(record), response));
        return response;
    }

    private CompletableFuture<ByteBuffer> append(VersionedRecord record) {
        return member.propose(record).thenApply(done -> record.equals(stored) ? Responses.success() : FAILED);
    }

    private CompletableFuture<ByteBuffer> expecting(ByteBuffer afterTimeout, long timeoutNanos) {
        final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
        member.later(timeoutNanos, () -> response.complete(afterTimeout));
        return response;
    }

    /** Repeats a request until a member with the leader lease answers. */
    private void send(Handler handler, CompletableFuture<ByteBuffer> response) {
        final Runnable retry = () -> member.later(RETRY, () -> {
            if (isRunning() && !response.isDone()) {
                send(handler, response);
            }
        });
        if (member.leader() == 0) {
            retry.run();
            return;
        }
        final SimulatedMachine leader = cluster.machine(member.leader());
        transmit(member, leader.member, retry, () -> {
            if (!leader.member.lease().isHeld()) {
                retry.run();
                return;
            }
            try {
                handler.handle(leader.engine).thenAccept(answer -> {
                    if (isRunning()) {
                        transmit(leader.member, member, retry, () -> response.complete(answer));
                    }
                });
            } catch (PgraftException e) {
                throw new AssertionError(e);
            }
        });
    }

    /** The sender of a lost message usually gets an error. Otherwise it waits for its timeout. */
    private void transmit(SimulatedMember from, SimulatedMember to, Runnable failed, Runnable arrived) {
        if (!to.deliver(from, arrived) && !(cluster.world.mayFail() && cluster.world.happens(0.2))) {
            failed.run();
        }
    }

    private boolean isRunning() {
        return cluster.machine(member.id()).engine == this;
    }

    @Override
    public void transferLeadership(int node) {
        final int successor = node != 0 ? node : 1 + member.id() % members().size();
        member.later(0, () -> member.transferTo(cluster.machine(successor).member, 3000));
    }

    @Override
    public CompletableFuture<ByteBuffer> ask(Request request, long timeoutNanos) {
        throw new UnsupportedOperationException("only the status page asks");
    }

    @Override
    public Optional<VersionedRecord> stored() {
        return Optional.of(stored);
    }

    @Override
    public LeaderLease lease() {
        return member.lease();
    }

    @Override
    public NodeNames names() {
        return new NodeNames(node -> Optional.empty(), String::valueOf);
    }

    @Override
    public Set<Integer> members() {
        return cluster.servers.keySet();
    }

    @Override
    public Set<Integer> voters() {
        return members();
    }

    @Override
    public int leader() {
        return member.leader();
    }

    @Override
    public long heardNanos(long nowNanos) {
        return lease().isHeld() ? nowNanos : member.heardNanos();
    }

    @Override
    public boolean refusesConnections(int node) {
        return cluster.refusesConnections(node);
    }

    @Override
    public boolean isLearner(int node) {
        return false;
    }

    @Override
    public CompletableFuture<Boolean> setVote(int node, boolean votes) {
        throw new AssertionError("all members belong to the same site");
    }

    @Override
    public long previousGeneration() {
        return 0;
    }

    @Override
    public long generation() {
        return 0;
    }

    @Override
    public String replicationRole() {
        return "";
    }

    @Override
    public String foundClusterHint() {
        return "";
    }

    @Override
    public Set<Integer> removed() {
        return Set.of();
    }

    @Override
    public boolean isRemoved() {
        return false;
    }

    @Override
    public Set<Integer> silent() {
        return Set.of();
    }

    @Override
    public Set<Integer> slowDisks() {
        return cluster.slowDisks;
    }

    @Override
    public Obstacle silence(int node) {
        return Obstacle.NONE;
    }
}
