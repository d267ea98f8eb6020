package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ReconfigurationInProgressException;
import org.apache.ratis.protocol.exceptions.ReconfigurationTimeoutException;
import org.apache.ratis.protocol.exceptions.SetConfigurationException;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.JavaUtils;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.MemberChangeException;
import org.pgraft.consensus.group.MemberChangeException.Reason;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.group.RaftHealth;
import org.pgraft.consensus.group.Snapshots;
import org.pgraft.consensus.ratis.transport.LogTransport;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineStatus.Role;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Translates between the Raft group of pgraft and Ratis. Requests go to the {@link RatisServer} in process, without a
 * socket.
 *
 * <p>Thread-safe. Futures complete on the threads of Ratis.
 */
final class RatisGroup implements RaftGroup {
    private static final Logger LOG = LoggerFactory.getLogger(RatisGroup.class);

    /** Time without progress of a new member after which an entry is appended. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final int node;
    private final RatisServer server;
    private final RatisRequests requests;
    private final LogTransport transport;
    private final CommitNotifier commitNotifier;
    private final VoterChanges voterChanges;
    private final Snapshots snapshots;
    private final ScheduledExecutorService timer;
    private final ConfigurationCache cache;

    /**
     * @param timer runs timeouts. It should have tasks that are due earlier, because otherwise each entry wakes it up.
     */
    RatisGroup(
            int node,
            RatisServer server,
            RatisRequests requests,
            LogTransport transport,
            CommitNotifier commitNotifier,
            VoterChanges voterChanges,
            Snapshots snapshots,
            ScheduledExecutorService timer) {
        this.node = node;
        this.server = server;
        this.cache = new ConfigurationCache(server.moved());
        this.requests = requests;
        this.transport = transport;
        this.commitNotifier = commitNotifier;
        this.voterChanges = voterChanges;
        this.snapshots = snapshots;
        this.timer = timer;
    }

    @Override
    public boolean isRemoved() {
        return server.health() != null && server.health().isRemoved();
    }

    @Override
    public boolean isOpen() {
        return server.division().isPresent();
    }

    @Override
    public boolean isMember() {
        return members().containsKey(node);
    }

    /** The role is null between the opening of the log and the start of the group. */
    @Override
    public Role role() {
        final RaftPeerRole role =
                server.division().map(open -> open.getInfo().getCurrentRole()).orElse(null);
        if (role == null) {
            return Role.NONE;
        }
        return switch (role) {
            case LEADER -> Role.LEADER;
            case CANDIDATE -> Role.CANDIDATE;
            case LISTENER -> Role.LEARNER;
            default -> Role.FOLLOWER;
        };
    }

    @Override
    public long readyTerm() {
        final Optional<RaftServer.Division> open = server.division();
        if (open.isEmpty()) {
            return 0;
        }
        final DivisionInfo info = open.get().getInfo();
        final long term = info.getCurrentTerm();
        return info.isLeader() && info.isLeaderReady() && info.getCurrentTerm() == term ? term : 0;
    }

    @Override
    public long currentTerm() {
        return server.division().map(open -> open.getInfo().getCurrentTerm()).orElse(0L);
    }

    @Override
    public long openTerm() {
        return server.knownDivision()
                .map(open -> open.getInfo().getCurrentTerm())
                .orElse(0L);
    }

    @Override
    public int leader() {
        return server.division()
                .filter(open -> !LearnerRole.hasLostLeader(open))
                .map(open -> open.getInfo().getLeaderId())
                .map(RatisPeers::node)
                .orElse(0);
    }

    @Override
    public long progress() {
        final RaftServer.Division open = server.division().orElse(null);
        if (open == null) {
            return 0;
        }
        final RaftLog log = open.getRaftLog();
        long progress = 31 * open.getInfo().getCurrentTerm() + leader();
        // A node that begins to catch up appears only here.
        final long[] next = open.getInfo().getFollowerNextIndices();
        progress = 31 * progress + (next == null ? 0 : next.length);
        progress = 31 * progress + log.getNextIndex();
        return 31 * progress + log.getLastCommittedIndex();
    }

    @Override
    public Optional<InetSocketAddress> addressOf(int member) {
        return server.division()
                .map(open -> member == node
                        ? open.getPeer()
                        : open.getRaftConf()
                                .getPeer(RatisPeers.id(member), RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER))
                .map(peer -> HostPort.parse(server.moved().of(member, peer.getAddress())));
    }

    @Override
    public List<Member> voters() {
        return server.division()
                .map(open -> open.getRaftConf().getCurrentPeers().stream()
                        .map(RatisPeers::member)
                        .map(voter -> new Member(voter.node(), server.moved().of(voter.node(), voter.address())))
                        .toList())
                .orElse(List.of());
    }

    @Override
    public Set<Integer> learners() {
        return server.division().map(open -> cache.learners(open.getRaftConf())).orElse(Set.of());
    }

    @Override
    public List<Set<Integer>> configurations() {
        final RaftServer.Division open = server.division().orElse(null);
        return open == null ? List.of() : cache.voters(open.getRaftConf());
    }

    @Override
    public Map<Integer, InetSocketAddress> members() {
        return server.division()
                .map(open -> cache.addresses(open.getRaftConf()))
                .orElse(Map.of());
    }

    @Override
    public long votersChangedNanos() {
        return voterChanges.changedNanos();
    }

    @Override
    public List<Follower> followers() {
        return server.division()
                .map(open -> RatisPeers.followers(open.getInfo()))
                .orElse(List.of());
    }

    @Override
    public Optional<LogReader> log() {
        return server.division().map(RatisLog::new);
    }

    @Override
    public Snapshots snapshots() {
        return snapshots;
    }

    @Override
    public RaftHealth health() {
        return server.health();
    }

    @Override
    public ScheduledExecutorService logThread() {
        return transport.eventLoop();
    }

    @Override
    public void sendHeartbeats() {
        transport.sendHeartbeats();
    }

    @Override
    public void prepareLeadership() {
        if (role() == Role.FOLLOWER && leader() != 0) {
            final Map<RaftPeerId, InetSocketAddress> others = new HashMap<>();
            members().forEach((member, address) -> others.put(RatisPeers.id(member), address));
            others.remove(RatisPeers.id(node));
            transport.spares().keep(others, requests::header);
        }
    }

    @Override
    public void awaited(int member) {
        commitNotifier.awaited(member);
    }

    @Override
    public void expectRestarts(boolean expected) {
        server.division().ifPresent(member -> {
            if (member.properties() instanceof GrowingElectionTimeout timeout) {
                timeout.expectRestarts(expected);
            }
        });
    }

    @Override
    public CompletableFuture<Void> create(List<Member> members) {
        return server.create(members);
    }

    @Override
    public CompletableFuture<ProposalResult> append(ByteBuffer entry, long timeoutNanos) {
        try {
            final CompletableFuture<ProposalResult> outcome =
                    submit(requests.append(entry)).handle(RatisGroup::proposalResult);
            if (!outcome.isDone()) {
                final ScheduledFuture<?> timeout = timer.schedule(
                        () -> outcome.complete(ProposalResult.UNKNOWN), timeoutNanos, TimeUnit.NANOSECONDS);
                outcome.whenComplete((known, failure) -> timeout.cancel(false));
            }
            return outcome;
        } catch (RuntimeException e) {
            LOG.warn("could not submit an entry", e);
            return CompletableFuture.completedFuture(ProposalResult.UNKNOWN);
        } catch (IOException e) {
            LOG.debug("could not submit an entry: {}", e.toString());
            return CompletableFuture.completedFuture(ProposalResult.UNKNOWN);
        }
    }

    /**
     * Submits the request to this node's member of the group directly. Through the server, another thread would process
     * the request while this one blocks.
     */
    private CompletableFuture<RaftClientReply> submit(RaftClientRequest request) throws IOException {
        return server.division().orElse(null) instanceof RaftClientAsynchronousProtocol member
                ? member.submitClientRequestAsync(request)
                : server.ratis().submitClientRequestAsync(request);
    }

    private static ProposalResult proposalResult(RaftClientReply reply, Throwable failure) {
        if (failure != null) {
            LOG.debug("the outcome of an entry is unknown: {}", failure.toString());
            return ProposalResult.UNKNOWN;
        }
        if (!reply.isSuccess()) {
            // LeaderNotReadyException means that the entry is not in the log. NotLeaderException is ambiguous: if the
            // leader stepped down after it had appended the entry, the next leader may still commit it.
            return reply.getLeaderNotReadyException() != null ? ProposalResult.NOT_APPENDED : ProposalResult.UNKNOWN;
        }
        try {
            return ProposalResult.done(
                    BatchResult.decode(reply.getMessage().getContent().asReadOnlyByteBuffer()));
        } catch (PgraftException e) {
            LOG.error("could not decode the result of an entry", e);
            return ProposalResult.UNKNOWN;
        }
    }

    @Override
    public CompletableFuture<Void> add(List<Member> voters, Member added, boolean votes, Runnable append) {
        final CompletableFuture<Void> change =
                change(voters, added, votes ? RaftPeerRole.FOLLOWER : RaftPeerRole.LISTENER);
        appendWhenStalled(change, added.node(), matchIndex(added.node()), append);
        return change;
    }

    @Override
    public CompletableFuture<Void> remove(List<Member> voters, Member removed) {
        return change(voters, removed, null);
    }

    /**
     * Gives one member a role, or removes it if the role is null.
     *
     * <p>With joint consensus, any number of voters could change at once (Raft paper, section 6). But a leader that is
     * elected during a change commits the new configuration in Ratis 3.3.1 without a majority of the old one. This is
     * safe if each majority of the new voters overlaps with each majority of the old ones, that is, if only one voter
     * changes. Observed in the source of {@code LeaderStateImpl.StartupLogEntry}. Remove the restriction when that
     * entry contains the previous voters.
     */
    private CompletableFuture<Void> change(List<Member> voters, Member member, RaftPeerRole role) {
        final List<RaftPeer> learners = server.division()
                .map(open -> List.copyOf(open.getRaftConf().getCurrentPeers(RaftPeerRole.LISTENER)))
                .orElse(List.of());
        try {
            return server.ratis()
                    .setConfigurationAsync(requests.changeMember(
                            RatisPeers.peers(voters), learners, RatisPeers.peer(member.node(), member.address()), role))
                    .thenAccept(RatisRequests::requireSuccess)
                    .exceptionallyCompose(failure -> CompletableFuture.failedFuture(
                            changeFailure(JavaUtils.unwrapCompletionException(failure))));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Appends an entry if a new member makes no progress.
     *
     * <p>Works around Ratis 3.3.1: the leader learns the position of a follower only when it sends new entries.
     * Observed with a new node that had all entries when it restarted: its addition completed only after the next
     * write. Remove this method when the leader also learns the position from heartbeats.
     */
    private void appendWhenStalled(CompletableFuture<Void> change, int added, long before, Runnable append) {
        CompletableFuture.delayedExecutor(STALL_NANOS, TimeUnit.NANOSECONDS).execute(() -> {
            if (!change.isDone()) {
                final long now = matchIndex(added);
                if (now == before) {
                    append.run();
                }
                appendWhenStalled(change, added, now, append);
            }
        });
    }

    private long matchIndex(int follower) {
        return followers().stream()
                .filter(each -> each.member().node() == follower)
                .mapToLong(Follower::matchIndex)
                .findAny()
                .orElse(-1);
    }

    private static Throwable changeFailure(Throwable cause) {
        if (cause instanceof ReconfigurationInProgressException || cause instanceof SetConfigurationException) {
            return new MemberChangeException(Reason.CONFLICT, cause);
        }
        if (cause instanceof ReconfigurationTimeoutException) {
            return new MemberChangeException(Reason.MEMBER_SILENT, cause);
        }
        return cause instanceof NotLeaderException ? new MemberChangeException(Reason.LEADER_LOST, cause) : cause;
    }

    @Override
    public CompletableFuture<Void> transferLeadership(int target, long timeoutNanos) {
        return resign(RatisPeers.id(target), timeoutNanos);
    }

    @Override
    public CompletableFuture<Void> stepDown(long timeoutNanos) {
        return resign(null, timeoutNanos);
    }

    private CompletableFuture<Void> resign(RaftPeerId successor, long timeoutNanos) {
        try {
            return server.ratis()
                    .transferLeadershipAsync(requests.resign(successor, timeoutNanos))
                    .thenAccept(RatisRequests::requireSuccess);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }
}
