package org.pgraft.consensus.membership;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.ChangeResult;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.lease.LeadershipTransfer;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the members and the leader, on the node with the leader lease. Ratis performs the change through joint
 * consensus (Raft paper, section 6). This class ensures that a new node is reachable and agrees to join, that a change
 * leaves a quorum, and that the lease is released before a leadership transfer.
 *
 * <p>Each change adds or removes one voter. Only then do majorities before and after the change overlap, even if the
 * leader fails during the change ({@link RaftGroup#add}).
 *
 * <p>A new node first catches up without a vote ({@link LearnerCatchUp}). Other changes wait until it has done so. It
 * can also remain a learner, until it is added again.
 *
 * <p>A node id belongs to one address, unless the node itself reports that it has moved. The Ratis server of each
 * member keeps using the first address of an id until it restarts, even if the node has been removed.
 *
 * <p>Thread-safe. {@link LearnerCatchUp} and Raft hold the state of a running change. Only {@link #transferBeforeStop}
 * blocks.
 */
public final class Membership {
    private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

    private static final int ANY_MEMBER = 0;

    private static final long SUCCESSOR_POLL_MILLIS = 5;

    /** Timeout of an entry that is appended so that a new member makes progress. */
    private static final long APPEND_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final int self;
    private final RaftGroup raft;
    private final LeaderLease lease;
    private final NodeJoin join;
    private final Supplier<List<MemberStatus>> members;
    private final IntFunction<Optional<MemberRecord>> table;
    private final NodeJoin.Log log;
    private final BootClock clock;
    private final MembershipErrors errors;
    private final NodeLabels labels;
    private final LeadershipTransfer leadershipTransfer;
    private final LearnerCatchUp learnerCatchUp;

    public Membership(
            int self,
            RaftGroup raft,
            LeaderLease lease,
            NodeJoin join,
            Supplier<List<MemberStatus>> members,
            IntFunction<Optional<MemberRecord>> table,
            NodeJoin.Log log,
            LeadershipTransfer leadershipTransfer,
            BootClock clock) {
        this.self = self;
        this.raft = raft;
        this.lease = lease;
        this.join = join;
        this.members = members;
        this.table = table;
        this.log = log;
        this.clock = clock;
        this.errors = MembershipErrors.of(table);
        this.labels = errors.labels();
        this.leadershipTransfer = leadershipTransfer;
        this.learnerCatchUp = new LearnerCatchUp(raft, members, errors);
    }

    /**
     * Adds a member. Asks the node to join, registers it and its directory in the member table, lets it catch up, and
     * only then changes the configuration. So the cluster can identify the node by its directory, even if the addition
     * fails.
     *
     * @param votes false to add a learner
     */
    public CompletableFuture<PeerMessage.Answer> add(int id, String host, int port, boolean votes, long timeoutNanos) {
        return newNode(id, host, port)
                .map(newNode -> add(newNode, votes, timeoutNanos))
                .orElseGet(() -> failed(MembershipErrors.invalidHost(host)));
    }

    /**
     * Performs the next step of a replacement: an addition, a removal, or nothing if it is complete. The sender repeats
     * the request after each step. So another leader, or a later call, continues with the current members.
     */
    public CompletableFuture<PeerMessage.Answer> replace(
            int oldId, int newId, String host, int port, long timeoutNanos) {
        return newNode(newId, host, port)
                .map(newNode -> replace(oldId, newNode, timeoutNanos))
                .orElseGet(() -> failed(MembershipErrors.invalidHost(host)));
    }

    private static Optional<Member> newNode(int id, String host, int port) {
        final String bare = HostPort.withoutBrackets(host);
        return HostPort.isHost(bare) ? Optional.of(new Member(id, HostPort.format(bare, port))) : Optional.empty();
    }

    private CompletableFuture<PeerMessage.Answer> replace(int old, Member newNode, long timeoutNanos) {
        if (old == newNode.node()) {
            return replaceIdentity(newNode, timeoutNanos);
        }
        if (learnerCatchUp.learner().isPresent()) {
            return ChangeResult.whenDone(add(newNode, true, timeoutNanos), Membership::incomplete);
        }
        final int id = newNode.node();
        final List<Member> voters = raft.voters();
        if (find(voters, id).isPresent()) {
            return ChangeResult.whenDone(add(newNode, true, timeoutNanos), () -> removeReplaced(old, id, timeoutNanos));
        }
        if (find(voters, old).isEmpty()) {
            // The old node was removed first, by this or an earlier call.
            return ChangeResult.whenDone(
                    remove(old, timeoutNanos),
                    () -> ChangeResult.whenDone(add(newNode, true, timeoutNanos), Membership::incomplete));
        }
        final Optional<Failure> conflict = join.conflict(newNode, voters);
        if (conflict.isPresent()) {
            return failed(conflict.get());
        }
        final MemberReplacement memberReplacement = new MemberReplacement(ids(voters), old, id);
        return switch (memberReplacement.first(self, members.get())) {
            case ADD -> ChangeResult.whenDone(add(newNode, true, timeoutNanos), Membership::incomplete);
            case REMOVE -> removeFor(newNode, old, timeoutNanos);
            case WAIT -> retry();
            case NONE ->
                failed(MembershipErrors.noQuorum(
                        "replacing " + labels.of(old) + " by " + labels.of(id),
                        memberReplacement.outcome(self, members.get())));
        };
    }

    /**
     * Performs the next step to replace the identity of a member whose directory is lost. The old identity is removed
     * from the configuration before the server is asked to join. Otherwise an empty log could vote in place of the lost
     * one.
     */
    private CompletableFuture<PeerMessage.Answer> replaceIdentity(Member member, long timeoutNanos) {
        final Optional<Failure> conflict = join.addressConflict(member);
        if (learnerCatchUp.learner().isPresent() || conflict.isPresent()) {
            return conflict.map(Membership::failed).orElseGet(() -> add(member, true, timeoutNanos));
        }
        final long deadline = clock.nanos() + timeoutNanos;
        return join.identify(
                member,
                timeoutNanos,
                (handshake, known) -> {
                    final int id = member.node();
                    final boolean voter = find(raft.voters(), id).isPresent();
                    final long left = deadline - clock.nanos();
                    if (known) {
                        return voter ? done() : add(member, true, left);
                    }
                    if (voter && handshake.member()) {
                        return failed(errors.memberOfOtherCluster(id, member.address()));
                    }
                    return voter
                                    || table.apply(id)
                                            .filter(entry -> !entry.removed())
                                            .isPresent()
                            ? ChangeResult.whenDone(remove(id, left), Membership::incomplete)
                            : add(member, true, left);
                },
                failure ->
                        failed(errors.couldNotConnect(member.node(), member.address(), ConnectionFailure.of(failure))));
    }

    /** Removes the old node, but only after the new node was reached, has agreed to join, and was registered. */
    private CompletableFuture<PeerMessage.Answer> removeFor(Member newNode, int old, long timeoutNanos) {
        final long deadline = clock.nanos() + timeoutNanos;
        return join.request(newNode, deadline, entry -> removeIfStillDown(newNode, old, deadline));
    }

    /**
     * Checks again whether to remove first. The old node may have restarted since, and then the new node should be
     * added first.
     */
    private CompletableFuture<PeerMessage.Answer> removeIfStillDown(Member newNode, int old, long deadline) {
        final Set<Integer> voters = ids(raft.voters());
        final int id = newNode.node();
        final boolean still = voters.contains(old)
                && !voters.contains(id)
                && new MemberReplacement(voters, old, id).first(self, members.get()) == MemberReplacement.Step.REMOVE;
        return still
                ? ChangeResult.whenDone(remove(old, deadline - clock.nanos()), Membership::incomplete)
                : incomplete();
    }

    /** The new node is a member. If the old node is running, it is only removed if the new node is running, too. */
    private CompletableFuture<PeerMessage.Answer> removeReplaced(int old, int successor, long timeoutNanos) {
        if (successor != self && find(raft.voters(), old).isPresent()) {
            final Boolean answers = reachable(successor);
            if (answers == null) {
                return retry();
            }
            if (!answers && (old == self || Boolean.TRUE.equals(reachable(old)))) {
                return failed(errors.newNodeDown(successor, old));
            }
        }
        return remove(old, timeoutNanos);
    }

    /** Whether the member responded to the last request; null if unknown. */
    private Boolean reachable(int id) {
        return members.get().stream()
                .filter(member -> member.nodeId() == id)
                .findAny()
                .map(MemberStatus::reachable)
                .orElse(null);
    }

    private CompletableFuture<PeerMessage.Answer> add(Member newNode, boolean votes, long timeoutNanos) {
        final Optional<LearnerCatchUp.Learner> other = learnerCatchUp.learner();
        if (other.isPresent()) {
            return other.get().is(newNode, votes)
                    ? other.get().awaitCompletion(timeoutNanos)
                    : other.get().retryAfterwards(timeoutNanos);
        }
        if (raft.configurations().size() > 1) {
            // A change of a previous leader is in the log, but not committed. Its outcome is still open.
            return retry();
        }
        final int id = newNode.node();
        final List<Member> voters = raft.voters();
        final boolean promotion = votes && raft.learners().contains(id);
        final Optional<Member> existing = find(all(), id);
        if (existing.isPresent() && !existing.get().equals(newNode)) {
            return refused(
                    labels.of(id) + " is already a member, at " + existing.get().address()
                            + ": to move it, replace it by a node with another id at the new address");
        }
        if (existing.isPresent()) {
            return promotion ? promote(newNode, voters, timeoutNanos) : checkExistingMember(newNode, timeoutNanos);
        }
        final Optional<Failure> conflict = join.conflict(newNode, all());
        if (conflict.isPresent()) {
            return failed(conflict.get());
        }
        if (all().size() >= Limits.MEMBERS_MAX) {
            return refused("a cluster has at most " + Limits.MEMBERS_MAX + " members");
        }
        final ReachableVoters quorum = ReachableVoters.afterAdding(id, ids(voters), self, members.get());
        if (votes && !quorum.hasMajority()) {
            return withoutQuorum("adding " + labels.of(id), quorum);
        }
        final long deadline = clock.nanos() + timeoutNanos;
        return join.request(
                newNode,
                deadline,
                // If another node starts to catch up first, this one stays registered in the member table.
                entry -> learnerCatchUp
                        .begin(newNode, votes, voters, deadline - clock.nanos(), () -> log.append(entry, APPEND_NANOS))
                        .orElseGet(Membership::incomplete));
    }

    /** Lets a learner vote. It must be healthy, because a majority can need it from now on. */
    private CompletableFuture<PeerMessage.Answer> promote(Member learner, List<Member> voters, long timeoutNanos) {
        final int id = learner.node();
        final List<MemberStatus> status = members.get();
        final Health health = status.stream()
                .filter(member -> member.nodeId() == id)
                .map(MemberStatus::health)
                .findAny()
                .orElse(Health.UNKNOWN);
        if (health != Health.HEALTHY) {
            return health == Health.UNKNOWN
                    ? retry()
                    : refused(labels.of(id) + " cannot get a vote, because it is unreachable or far behind");
        }
        final ReachableVoters quorum = ReachableVoters.afterAdding(id, ids(voters), self, status);
        return quorum.hasMajority()
                ? result(raft.add(voters, learner, true, () -> {}), timeoutNanos)
                : withoutQuorum("adding " + labels.of(id), quorum);
    }

    /** Gives a member a vote, or takes it. A leader that is to lose its vote steps down instead. */
    public CompletableFuture<PeerMessage.Answer> setVote(int id, boolean votes, long timeoutNanos) {
        final Optional<Member> member = find(all(), id);
        if (member.isEmpty()
                || learnerCatchUp.learner().isPresent()
                || raft.configurations().size() > 1) {
            return retry();
        }
        final List<Member> voters = raft.voters();
        if (find(voters, id).isPresent() == votes) {
            return done();
        }
        if (votes) {
            return promote(member.get(), voters, timeoutNanos);
        }
        final ReachableVoters quorum = ReachableVoters.afterRemoving(id, ids(voters), self, members.get());
        if (!quorum.hasMajority()) {
            return withoutQuorum("taking the vote of " + labels.of(id), quorum);
        }
        return id == self
                ? stepDownFirst(ChangeResult.retry(), timeoutNanos)
                : result(raft.add(voters, member.get(), false, () -> {}), timeoutNanos);
    }

    /** A new leader may not have contacted all members yet. Then the sender retries. */
    private static CompletableFuture<PeerMessage.Answer> withoutQuorum(String change, ReachableVoters quorum) {
        return quorum.mayHaveMajority() ? retry() : failed(MembershipErrors.noQuorum(change, quorum));
    }

    private static CompletableFuture<PeerMessage.Answer> result(CompletableFuture<Void> change, long timeoutNanos) {
        return change.orTimeout(timeoutNanos, TimeUnit.NANOSECONDS)
                .handle((nothing, failure) -> ChangeResult.ofVoters(failure));
    }

    /** The voters and the learners. */
    private List<Member> all() {
        final List<Member> all = new ArrayList<>(raft.voters());
        for (int id : raft.learners()) {
            raft.addressOf(id)
                    .ifPresent(at -> all.add(new Member(id, HostPort.format(at.getHostString(), at.getPort()))));
        }
        return all;
    }

    /**
     * The node is already a member, as requested. This is an error only if its server has another directory. A member
     * that is down stays a member.
     */
    private CompletableFuture<PeerMessage.Answer> checkExistingMember(Member member, long timeoutNanos) {
        return join.identify(
                member,
                timeoutNanos,
                (handshake, known) -> known ? done() : failed(errors.reinstalled(member.node(), member.address())),
                failure -> done());
    }

    /** Removes a member. If the leader is to be removed, it transfers leadership, and the new leader removes it. */
    public CompletableFuture<PeerMessage.Answer> remove(int id, long timeoutNanos) {
        final Optional<LearnerCatchUp.Learner> other = learnerCatchUp.learner();
        if (other.isPresent()) {
            // In Raft, only a change of the leader ends a catch-up. The new leader then finds that the node is not a
            // member.
            return other.get().id() == id
                    ? stepDownFirst(ChangeResult.incomplete(), timeoutNanos)
                    : other.get().retryAfterwards(timeoutNanos);
        }
        final List<Member> voters = raft.voters();
        final Optional<Member> leaving = find(all(), id);
        if (leaving.isEmpty()) {
            return removeNonMember(id, timeoutNanos);
        }
        if (voters.equals(List.of(leaving.get()))) {
            return refused(
                    raft.learners().isEmpty()
                            ? labels.of(id) + " is the only member: a cluster needs at least one member"
                            : labels.of(id) + " is the only member with a vote: remove the others first");
        }
        final ReachableVoters quorum = ReachableVoters.afterRemoving(id, ids(voters), self, members.get());
        if (!quorum.hasMajority()) {
            return withoutQuorum("removing " + labels.of(id), quorum);
        }
        if (id == self) {
            return stepDownFirst(ChangeResult.retry(), timeoutNanos);
        }
        final InetSocketAddress address = HostPort.parse(leaving.get().address());
        final Request.NodeRemoved entry = new Request.NodeRemoved(id, address.getHostString(), address.getPort());
        final Supplier<CompletableFuture<PeerMessage.Answer>> change =
                () -> markRemoved(entry, timeoutNanos, result(raft.remove(voters, leaving.get()), timeoutNanos));
        // A node that never registered gets an entry first. Otherwise nothing would record its membership if this
        // leader fails.
        return table.apply(id).isPresent()
                ? change.get()
                : log.append(entry, timeoutNanos)
                        .thenCompose(response -> Responses.isOk(response) ? change.get() : incomplete());
    }

    /**
     * The node is not a member: a removal was interrupted between its two steps, the call is a repetition, or the id is
     * wrong.
     */
    private CompletableFuture<PeerMessage.Answer> removeNonMember(int id, long timeoutNanos) {
        return table.apply(id)
                .map(member -> member.removed()
                        ? done()
                        : markRemoved(new Request.NodeRemoved(id, member.host(), member.port()), timeoutNanos, done()))
                .orElseGet(() -> failed(MembershipErrors.neverMember(id)));
    }

    /** Steps down. The sender then repeats the request; {@code next} shows whether something has changed. */
    private CompletableFuture<PeerMessage.Answer> stepDownFirst(PeerMessage.Answer next, long timeoutNanos) {
        return transferLeadership(ANY_MEMBER, timeoutNanos)
                .thenApply(answer -> answer.verdict() == PeerMessage.Verdict.REFUSED ? answer : next);
    }

    /** Marks a node as removed in the member table, after it was removed from the configuration. */
    private CompletableFuture<PeerMessage.Answer> markRemoved(
            Request.NodeRemoved entry, long timeoutNanos, CompletableFuture<PeerMessage.Answer> changed) {
        return ChangeResult.whenDone(
                changed,
                () -> log.append(entry, timeoutNanos)
                        .thenCompose(response -> Responses.isOk(response) ? done() : incomplete()));
    }

    /**
     * Releases the lease and transfers leadership to another member.
     *
     * @param target id of the next leader, or 0 for the member with the longest log
     */
    public CompletableFuture<PeerMessage.Answer> transferLeadership(int target, long timeoutNanos) {
        final Optional<LearnerCatchUp.Learner> newNode = learnerCatchUp.learner();
        if (newNode.isEmpty() || target == self) {
            return leadershipTransfer.to(target, timeoutNanos);
        }
        // Ratis cannot transfer leadership to a specific member while a new node catches up.
        return target == ANY_MEMBER
                ? leadershipTransfer.stepDown()
                : newNode.get().retryAfterwards(timeoutNanos);
    }

    /**
     * Releases the lease and transfers leadership, if there is another member. Blocks until the new leader has acquired
     * the lease, or until the timeout. Until then, this node confirms the new leader's lease, which would otherwise
     * have to wait for a slower member.
     */
    public void transferBeforeStop(long timeoutNanos) {
        final long deadline = clock.nanos() + timeoutNanos;
        final boolean alone = raft.configurations().stream().allMatch(voters -> voters.size() == 1);
        final CompletableFuture<?> released = alone ? lease.release() : transferLeadership(ANY_MEMBER, timeoutNanos);
        try {
            released.get(timeoutNanos, TimeUnit.NANOSECONDS);
            while (!alone && !lease.acquiredElsewhere() && clock.nanos() < deadline) {
                TimeUnit.MILLISECONDS.sleep(SUCCESSOR_POLL_MILLIS);
            }
        } catch (TimeoutException | ExecutionException e) {
            LOG.info("could not transfer leadership before the shutdown: {}", e.toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static Set<Integer> ids(List<Member> peers) {
        return peers.stream().map(Member::node).collect(Collectors.toUnmodifiableSet());
    }

    private static Optional<Member> find(List<Member> peers, int id) {
        return peers.stream().filter(peer -> peer.node() == id).findFirst();
    }

    private static CompletableFuture<PeerMessage.Answer> done() {
        return CompletableFuture.completedFuture(ChangeResult.done());
    }

    private static CompletableFuture<PeerMessage.Answer> incomplete() {
        return CompletableFuture.completedFuture(ChangeResult.incomplete());
    }

    private static CompletableFuture<PeerMessage.Answer> retry() {
        return CompletableFuture.completedFuture(ChangeResult.retry());
    }

    private static CompletableFuture<PeerMessage.Answer> refused(String reason) {
        return CompletableFuture.completedFuture(PeerMessage.Answer.refused(reason));
    }

    private static CompletableFuture<PeerMessage.Answer> failed(Failure failure) {
        return CompletableFuture.completedFuture(ChangeResult.failed(failure));
    }
}
