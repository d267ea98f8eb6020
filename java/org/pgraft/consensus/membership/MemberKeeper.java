package org.pgraft.consensus.membership;

import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.membership.DeclaredMembers.Kind;
import org.pgraft.consensus.membership.DeclaredMembers.Step;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.proposal.LeaderClient;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * On the leader, takes the steps of {@link DeclaredMembers}, one at a time. They are the requests of an operator,
 * without force. So the same checks keep the majority, and the only copy of a commit.
 *
 * <p>Threads: the rounds run on the engine's thread for slow work, because they read a file. Answers arrive on any
 * thread.
 */
public final class MemberKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(MemberKeeper.class);
    private static final long ROUND_SECONDS = 1;
    private static final long CHANGE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Supplier<List<MemberStatus>> members;
    private final NodeJoin join;
    private final BooleanSupplier mayChange;
    private final IntPredicate mayTakeOver;
    private final LeaderClient.Here leader;

    /** What was logged since the members last matched the list. */
    private final Set<String> logged = ConcurrentHashMap.newKeySet();

    private CompletableFuture<?> change = CompletableFuture.completedFuture(null);
    private int attempts;

    /**
     * @param mayChange whether this node is the leader, and a primary serves clients
     * @param mayTakeOver whether a node belongs to a site that may take over
     */
    public MemberKeeper(
            Supplier<List<MemberStatus>> members,
            NodeJoin join,
            BooleanSupplier mayChange,
            IntPredicate mayTakeOver,
            LeaderClient.Here leader) {
        this.members = members;
        this.join = join;
        this.mayChange = mayChange;
        this.mayTakeOver = mayTakeOver;
        this.leader = leader;
    }

    /** Starts the rounds. Each reads the file again. */
    public void begin(Path file, ScheduledExecutorService slow) {
        slow.scheduleWithFixedDelay(() -> round(file), ROUND_SECONDS, ROUND_SECONDS, TimeUnit.SECONDS);
    }

    private void round(Path file) {
        try {
            final List<MemberStatus> current = change.isDone() && mayChange.getAsBoolean() ? members.get() : List.of();
            if (!current.isEmpty()) {
                takeOne(DeclaredMembers.read(file).steps(current, mayTakeOver));
            }
        } catch (ConfigException e) {
            warn("the members are not changed: " + e.getMessage() + ". " + e.hint());
        } catch (RuntimeException e) {
            // Otherwise there would be no other round.
            LOG.error("could not compare the members with pgraft.members_file", e);
        }
    }

    /** The steps take turns, so that a server that does not start blocks no other one. */
    private void takeOne(List<Step> due) {
        if (due.isEmpty()) {
            logged.clear();
            return;
        }
        final Step next = due.get(Math.floorMod(attempts++, due.size()));
        final Member member = next.member();
        if (next.kind() == Kind.KEEP) {
            final String name = MembershipErrors.of(join.table()).labels().inList(member.node());
            warn("not removing the silent member at " + member.address() + ", because its site may have taken over."
                    + " If it has not, run pgraft remove " + name + ".");
            return;
        }
        change = next.kind() == Kind.REMOVE
                ? remove(member, "it is not in pgraft.members_file")
                // Also before an addition, because the member table can still have the directory that was lost.
                : join.hasLostFiles(member, CHANGE_NANOS).thenCompose(lost -> {
                    if (lost) {
                        return remove(member, "it has lost its files");
                    }
                    return next.kind() == Kind.ADD ? add(member) : CompletableFuture.completedFuture(null);
                });
    }

    private CompletableFuture<Void> remove(Member member, String reason) {
        return ask(
                new AdminRequest.RemoveNode(member.node(), false),
                "remove the member at " + member.address() + ", because " + reason);
    }

    private CompletableFuture<Void> add(Member member) {
        final InetSocketAddress address = HostPort.parse(member.address());
        return ask(
                new AdminRequest.AddLearner(member.node(), address.getHostString(), address.getPort()),
                "add the server at " + member.address() + ", because it is in pgraft.members_file");
    }

    private CompletableFuture<Void> ask(AdminRequest request, String action) {
        // The question for its files can have taken seconds.
        if (!mayChange.getAsBoolean()) {
            return CompletableFuture.completedFuture(null);
        }
        if (logged.add(action)) {
            LOG.info("going to {}", action);
        }
        return leader.execute(request.encode(), CHANGE_NANOS)
                .handle((answer, failure) -> failure == null ? refusal(answer) : failure.toString())
                .thenAccept(reason -> {
                    if (!reason.isEmpty()) {
                        warn("could not change the members: " + reason);
                    }
                });
    }

    /** Empty if the change has succeeded, or only needs another round. */
    private static String refusal(Answer answer) {
        try {
            switch (answer.verdict()) {
                case REFUSED -> {
                    return answer.reason();
                }
                case ANSWERED -> Responses.require(answer.body());
                default -> {}
            }
            return "";
        } catch (PgraftException e) {
            return e.getMessage();
        }
    }

    private void warn(String message) {
        if (logged.add(message)) {
            LOG.warn(message);
        }
    }
}
