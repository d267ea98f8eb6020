package org.pgraft.consensus.lease;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.node.proto.PeerProtos.LeaseAckProto;
import org.pgraft.node.proto.PeerProtos.RefusalProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.store.LeaderLeaseRecord;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects {@link LeaderLease} to the Raft group, the other members and the store. The answer to a lease request
 * contains the term of the member and the id of its directory.
 *
 * <p>Most methods are called with the monitor of {@link LeaderLease} held, so nothing blocks.
 *
 * @param log appends an entry of the engine as the Raft leader, with or without the lease
 * @param requests sends lease requests
 */
public record RaftLeaseQuorum(
        int self,
        UUID cluster,
        RaftGroup raft,
        PeerClients clients,
        Supplier<Optional<Store>> store,
        Function<Request, CompletableFuture<ByteBuffer>> log,
        LogStall stall,
        BootClock clock,
        PeerStatusTable statusTable,
        LeaseVoter leaseVoter,
        Executor requests)
        implements LeaseQuorum {
    private static final Logger LOG = LoggerFactory.getLogger(RaftLeaseQuorum.class);
    private static final long ANNOUNCEMENT_NANOS = TimeUnit.SECONDS.toNanos(1);

    @Override
    public long readyTerm() {
        return raft.readyTerm();
    }

    @Override
    public List<Set<Integer>> configurations() {
        return raft.configurations();
    }

    @Override
    public LeaseAck confirmOwn() {
        return leaseVoter.confirm(raft::currentTerm);
    }

    @Override
    public long votersChangedNanos() {
        return raft.votersChangedNanos();
    }

    @Override
    public void sendHeartbeats() {
        raft.sendHeartbeats();
    }

    @Override
    public CompletableFuture<LeaseAck> confirm(int node, long timeoutNanos) {
        return CompletableFuture.supplyAsync(() -> ask(node, timeoutNanos), requests)
                .thenCompose(Function.identity());
    }

    private CompletableFuture<LeaseAck> ask(int node, long timeoutNanos) {
        statusTable.asked(node, clock.nanos());
        final byte[] request = new PeerMessage(PeerMessage.Kind.LEASE, cluster, self, ByteBuffer.allocate(0)).encode();
        return raft.addressOf(node)
                .map(address -> clients.call(address, request, timeoutNanos)
                        .thenApply(bytes -> decodeAck(node, address, bytes)))
                .orElseGet(() ->
                        CompletableFuture.failedFuture(new IllegalStateException("node " + node + " has no address")));
    }

    private LeaseAck decodeAck(int node, InetSocketAddress address, byte[] bytes) {
        try {
            final PeerMessage.Answer answer = PeerMessage.Answer.decode(bytes);
            final long now = clock.nanos();
            if (answer.verdict() != PeerMessage.Verdict.ANSWERED) {
                final RefusalProto refusal = answer.refusal();
                LOG.debug("node {} rejected a lease request: {}", node, refusal.getReason());
                if (refusal.hasDirectory()) {
                    hasDirectory(node, Messages.uuid(refusal.getDirectory()), now);
                }
                // The node can have missed changes of the members, and would ask only former ones whether it may
                // participate.
                clients.call(address, KnownPeers.announcement(cluster, self, voters()), ANNOUNCEMENT_NANOS);
                return LeaseAck.NONE;
            }
            final LeaseAckProto in = Messages.decode(answer.body(), LeaseAckProto.parser(), "lease confirmation");
            final LeaseAck ack = new LeaseAck(in.getTerm(), now - in.getEarlierAgeNanos());
            return hasDirectory(node, Messages.uuid(in.getDirectory()), now) ? ack : LeaseAck.NONE;
        } catch (PgraftException e) {
            throw new IllegalStateException("node " + node + " sent a malformed answer to a lease request", e);
        }
    }

    /**
     * Checks the directory of the member. A server with another directory does not know the votes of the member. So it
     * can neither confirm a lease nor count as the member.
     */
    private boolean hasDirectory(int node, UUID directory, long now) {
        if (store.get()
                .flatMap(open -> open.member(node))
                .filter(known -> known.isAnother(directory))
                .isEmpty()) {
            return true;
        }
        statusTable.reinstalled(node, now);
        return false;
    }

    /**
     * The answer of a node that does not participate yet. It does not know whether it has voted, so it cannot confirm a
     * lease.
     */
    public static PeerMessage.Answer refusal(int self, UUID directory) {
        final RefusalProto.Builder out = RefusalProto.newBuilder()
                .setReason("node " + self + " does not participate yet")
                .setDirectory(Messages.directory(directory));
        return new PeerMessage.Answer(PeerMessage.Verdict.REFUSED, Messages.encode(out));
    }

    /**
     * Encodes the answer to a lease request. The clocks of two nodes have different origins, so the time is sent as an
     * age.
     */
    public static PeerMessage.Answer answer(LeaseAck ack, long nowNanos, UUID directory) {
        final LeaseAckProto.Builder out = LeaseAckProto.newBuilder()
                .setTerm(ack.term())
                .setEarlierAgeNanos(nowNanos - ack.earlierNanos())
                .setDirectory(Messages.directory(directory));
        return new PeerMessage.Answer(PeerMessage.Verdict.ANSWERED, Messages.encode(out));
    }

    @Override
    public Optional<LeaderLeaseRecord> lastAcquired() {
        return store.get().flatMap(Store::lease);
    }

    @Override
    public CompletableFuture<Boolean> acquire(long term, long leaseMillis) {
        return log.apply(new Request.Acquire(self, term, leaseMillis)).thenApply(Responses::isOk);
    }

    @Override
    public CompletableFuture<Boolean> release(long term) {
        return log.apply(new Request.Release(self, term)).thenApply(Responses::isOk);
    }

    @Override
    public boolean logIsStalled() {
        return raft.log().map(log -> stall.stalled(raft, log, clock.nanos())).orElse(true);
    }

    private Map<Integer, InetSocketAddress> voters() {
        final Map<Integer, InetSocketAddress> voters = new HashMap<>(raft.members());
        voters.keySet().removeAll(raft.learners());
        return voters;
    }
}
