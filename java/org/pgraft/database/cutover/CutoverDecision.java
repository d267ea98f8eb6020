package org.pgraft.database.cutover;

import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Kind;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Cutover.Roles;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;

/**
 * Decides the next step of one server in a cutover. There is no coordinator: each server does its {@link Task}, and
 * proposes the result. Any member commits the cutover, or abandons it if it takes too long.
 *
 * <p>No server changes its files before the commit. So a cutover is abandoned by an ordinary election. Both are changes
 * of the same version of the state, so only one takes effect. Safety does not depend on the times.
 *
 * <p>No I/O. Immutable.
 *
 * @param members node ids of all members
 */
public record CutoverDecision(Rules rules, FailoverState state, Set<Integer> members, ServerReport own, Local local) {
    /** The pooler lets clients wait for two minutes. */
    private static final long USUAL_PAUSE_SECONDS_MAX = 90;

    /** A restore replays the WAL since the last checkpoint before its target, and the present data is unwanted. */
    private static final long RESTORE_PAUSE_SECONDS_MAX = 3600;

    /** For checks and checkpoints, while clients work. */
    private static final long STEP_MILLIS_MAX = 600_000;

    /** A primary with few dirty buffers does not need longer. */
    private static final long IDLE_FLUSH_MILLIS = 2000;

    private static final long PREPARED_MILLIS_MAX = 3_600_000;

    /** If the first servers have no primary after this time, they may need the others. */
    private static final long START_MILLIS = 10_000;

    /** The poolers stop using a standby with the old data within this time. */
    private static final long STALE_MILLIS = 10_000;

    /**
     * What only this server knows.
     *
     * @param release the major release of PostgreSQL that it runs
     * @param stepMillis how long the phase has lasted
     * @param pausedMillis how long there has been no primary in the frozen phases
     * @param servedMillis how long a primary with the present data has been known to serve clients; negative if none
     *     has
     * @param lost the members that have not responded for longer than a restart takes
     * @param cannotLink whether it has given up linking its tables
     */
    public record Local(
            int release,
            long stepMillis,
            long pausedMillis,
            long servedMillis,
            Set<Integer> lost,
            boolean cannotLink) {}

    private Cutover cutover() {
        return state.orders().cutover();
    }

    /* ---------- tasks ---------- */

    /** What this server has to do now. */
    public Task task() {
        final Task step = step();
        return step == Task.NONE && awaitsBusyPrimary() ? Task.WRITE_BUFFERS : step;
    }

    /** While the primary writes its buffers for an upgrade, replay dirties those of the standbys. */
    private boolean awaitsBusyPrimary() {
        return cutover().kind() == Kind.UPGRADE
                && (cutover().phase() == Phase.FLUSHING || cutover().phase() == Phase.CONVERTING)
                && state.primary() != 0
                && own.upstream().receiving()
                && local.stepMillis() > IDLE_FLUSH_MILLIS;
    }

    private Task step() {
        final Cutover cutover = cutover();
        if (cutover.phase().isOpen() && cutover.pending().contains(own.node())) {
            return beforeCommit();
        }
        if (needsOtherFiles()) {
            return afterCommit();
        }
        if (cutover.phase().isOpen() || state.awaitsNewData()) {
            return Task.NONE;
        }
        final boolean serves = own.leads(state.epoch()) && own.serving().admitted();
        if (cutover.phase() == Phase.STARTING) {
            return serves ? Task.ANALYZE : Task.NONE;
        }
        if (cutover.phase() == Phase.FINISHING && serves) {
            return Task.FINISH;
        }
        if (cutover.pending().contains(own.node()) && !own.member().isWitness() && state.isCopy(own)) {
            return serves || (own.upstream().receiving() && own.promotable()) ? Task.VERIFY : Task.NONE;
        }
        if (cutover.phase() == Phase.FINISHING) {
            return Task.NONE;
        }
        return cutover.pending().isEmpty() && state.origin().kept() == 0 ? Task.CLEAN_ALL : Task.CLEAN;
    }

    private Task beforeCommit() {
        final Cutover cutover = cutover();
        final int primary = cutover.roles().primary();
        // After a restart, the primary is a standby for a moment. It would omit the checks that only it can make.
        if (cutover.kind() == Kind.UPGRADE
                && !cutover.phase().isFrozen()
                && own.node() == primary
                && own.role() != Role.PRIMARY) {
            return Task.NONE;
        }
        return switch (cutover.phase()) {
            case CHECKING -> Task.CHECK;
            case PREPARING -> Task.PREPARE;
            // A standby writes its buffers only after a checkpoint of the primary.
            case FLUSHING -> own.node() == primary || !cutover.pending().contains(primary) ? Task.FLUSH : Task.NONE;
            case CONVERTING -> state.electing().isPresent() && mayConvert() ? Task.CONVERT : Task.NONE;
            case LINKING ->
                isCurrent() && rules.mayLink(own.end(), cutover.data().from()) ? Task.LINK : Task.NONE;
            default -> Task.NONE;
        };
    }

    private boolean mayConvert() {
        return switch (cutover().kind()) {
            case UPGRADE -> isCurrent();
            case RESTORE -> true;
            case ROLLBACK -> hasOldEnd();
        };
    }

    /** Whether the end of this server's WAL is final. */
    private boolean isReady() {
        return own.role() == Role.STANDBY && own.ready() && own.promised() == state.epoch() && own.promoting() == 0;
    }

    /** Whether the server would count in an election. */
    private boolean isCurrent() {
        return isReady() && own.promotable() && !own.outdated() && state.isComparable(own);
    }

    /** Whether the server has exactly the data that the last upgrade has converted. */
    private boolean hasOldEnd() {
        return isReady()
                && own.promotable()
                && state.origin().supersedes(own)
                && rules.mayLink(own.end(), state.origin().data().from());
    }

    /** Otherwise, {@code ServerDecision} lets the server follow or copy the primary. It also protects foreign data. */
    private boolean needsOtherFiles() {
        final Origin origin = state.origin();
        if (origin.cutover() == 0 || own.role() == Role.PRIMARY) {
            return false;
        }
        if (origin.kind() == Kind.RESTORE && state.awaitsNewData() && own.node() == origin.source()) {
            // It can also be an empty server, if the cluster has lost all data.
            return !state.isCopy(own);
        }
        final boolean otherRelease = local.release() != origin.data().release();
        if (own.member().isWitness() || !origin.supersedes(own)) {
            return otherRelease && (own.member().isWitness() || own.userData() == ServerReport.UserData.NONE);
        }
        return otherRelease || origin.kind() == Kind.UPGRADE || state.awaitsNewData();
    }

    private Task afterCommit() {
        final Origin origin = state.origin();
        if (own.node() == origin.kept() || cutover().phase().isOpen()) {
            return Task.NONE;
        }
        if (origin.kind() == Kind.RESTORE && state.awaitsNewData()) {
            // Until its recovery begins, a server does not know whether it has the restored data already.
            return own.node() == origin.source() && own.end().epoch() != 0 ? Task.SWITCH : Task.NONE;
        }
        final boolean waits = cutover().phase() == Phase.STARTING && local.stepMillis() < START_MILLIS && !isFirst();
        final boolean mayEmpty = state.primary() != 0 && rules.mayRebuild(state.quorums(), own.node());
        if (origin.kind() == Kind.UPGRADE && hasOldEnd() && !(local.cannotLink() && mayEmpty)) {
            return waits ? Task.NONE : Task.SWITCH;
        }
        // Until a server has replayed its WAL, it is not known whether it can keep its tables.
        return mayEmpty && !waits && (isReady() || own.role() == Role.FAILED) ? Task.SWITCH_EMPTY : Task.NONE;
    }

    private boolean isFirst() {
        return cutover().phase() == Phase.STARTING && cutover().roles().first().contains(own.node());
    }

    /** What the server does until it restarts with other files; empty if it needs none. */
    public Optional<Desired> waiting() {
        if (own.role() == Role.FAILED && !task().switches()) {
            return afterFailedRecovery();
        }
        if (!needsOtherFiles()) {
            return Optional.empty();
        }
        final boolean readable = state.origin().kind() == Kind.UPGRADE
                && (hasOldEnd() || !isReady())
                && local.servedMillis() < STALE_MILLIS;
        return Optional.of(new Desired(
                state.epoch(),
                readable ? Desired.Action.NONE : Desired.Action.WAIT_DIVERGED,
                own.node() == state.origin().kept() ? Activity.KEPT : Activity.OLD_DATA));
    }

    /** The cause can be temporary. But another attempt is a restart, which would interrupt a restore. */
    private Optional<Desired> afterFailedRecovery() {
        final boolean restores = cutover().kind() == Kind.RESTORE
                && cutover().phase().isOpen()
                && cutover().roles().source() == own.node();
        return restores || needsOtherFiles()
                ? Optional.of(new Desired(
                        state.epoch(),
                        restores ? Desired.Action.WAIT_DIVERGED : Desired.Action.RECOVER,
                        Activity.RECOVERY_FAILED))
                : Optional.empty();
    }

    /** Whether clients wait for the restart of this server. Otherwise it waits for its turn. */
    public boolean restartsAtOnce() {
        return isFirst() || state.primary() == 0;
    }

    /* ---------- changes of the state ---------- */

    /** Returns the state that records the result of the current {@link #task}, if it has one. */
    public Optional<FailoverState> completed(Result result) {
        final Cutover cutover = cutover().with(result.findings());
        final Roles roles = cutover.roles();
        final Task task = task();
        if (task == Task.WRITE_BUFFERS) {
            return Optional.empty();
        }
        if (result.hasFailed() && cutover.phase().isOpen() && task != Task.CHECK) {
            return Optional.of(abandon(state, cutover.in(Phase.FAILED)));
        }
        return switch (task) {
            case CHECK ->
                record(cutover.without(own.node())
                        .with(result.data().equals(NewData.NONE) ? cutover.data() : result.data())
                        .with(
                                result.mustConvert()
                                        ? new Roles(roles.primary(), own.node(), roles.kept(), roles.first())
                                        : roles));
            case PREPARE -> record(prepared(cutover.withPause(result.pauseMillis())));
            case FLUSH, LINK -> record(cutover.without(own.node()));
            case CONVERT ->
                record(cutover.with(result.data())
                        .in(Phase.LINKING, cutover.kind() == Kind.UPGRADE ? roles.needed() : Set.of()));
            case ANALYZE -> record(cutover.in(Phase.FINISHING, cutover.pending()));
            case VERIFY -> result.hasFailed() ? Optional.empty() : record(cutover.without(own.node()));
            case FINISH -> record(cutover.in(Phase.DONE, cutover.pending()));
            default -> Optional.empty();
        };
    }

    private Cutover prepared(Cutover cutover) {
        final Cutover checked = cutover.pauseMillis() <= pauseMillisMax()
                ? cutover
                : cutover.with(List.of(new CutoverFinding(
                        own.node(),
                        CutoverFinding.Level.ERROR,
                        "the pause would be longer than " + pauseMillisMax() / 1000 + " s",
                        "Allow more with --max-pause. Clients of the pooler get an error after two minutes.")));
        return checked.in(
                checked.findings().stream().anyMatch(CutoverFinding::isError) ? Phase.FAILED : Phase.PREPARED);
    }

    private long pauseMillisMax() {
        final String seconds = cutover().option("max_pause");
        final long usual = cutover().kind() == Kind.RESTORE ? RESTORE_PAUSE_SECONDS_MAX : USUAL_PAUSE_SECONDS_MAX;
        return 1000 * (seconds.isEmpty() ? usual : Long.parseLong(seconds));
    }

    /** Returns the change that is due without a task. */
    public Optional<FailoverState> change() {
        final Cutover cutover = cutover();
        if (!cutover.phase().isOpen()) {
            return cutover.pending().stream()
                    .filter(node -> node == own.node()
                            ? own.member().isWitness() && !needsOtherFiles()
                            : !members.contains(node))
                    .findAny()
                    .flatMap(node -> record(cutover.without(node)));
        }
        final Optional<CutoverFinding> failure = failure();
        if (failure.isPresent()) {
            return Optional.of(
                    abandon(state, cutover.with(List.of(failure.get())).in(Phase.FAILED)));
        }
        if (!cutover.pending().isEmpty()) {
            return Optional.empty();
        }
        final int source = cutover.roles().source();
        return switch (cutover.phase()) {
            // The operator learns as much as possible from one attempt.
            case CHECKING ->
                record(
                        cutover.findings().stream().anyMatch(finding -> finding.isError() && finding.node() == source)
                                ? cutover.in(Phase.FAILED)
                                : cutover.in(Phase.PREPARING, Set.of(source)));
            case FLUSHING -> record(cutover.in(Phase.CONVERTING, Set.of(source)));
            case LINKING -> Optional.of(commit());
            default -> Optional.empty();
        };
    }

    /** Why the cutover must be abandoned. */
    private Optional<CutoverFinding> failure() {
        final Cutover cutover = cutover();
        final Phase phase = cutover.phase();
        final Roles roles = cutover.roles();
        for (int node : phase.isFrozen() ? roles.needed() : cutover.pending()) {
            if (local.lost().contains(node) || !members.contains(node)) {
                return error(node, "does not respond");
            }
        }
        if (cutover.kind() == Kind.UPGRADE) {
            if (state.lastPrimary() != roles.primary() || (phase == Phase.FLUSHING && state.primary() == 0)) {
                return error(roles.primary(), "is no longer the primary");
            }
            if (phase.isFrozen() && roles.needed().contains(own.node()) && own.node() != roles.primary()) {
                // There is no primary, so the upgrade cannot wait, whatever the cause is.
                if (own.hangs() || (state.primary() == 0 && own.replay().stall() != Stall.NONE)) {
                    return error(own.node(), "does not replay its WAL");
                }
                if (state.primary() != 0 && own.serving().fault() != Fault.NONE) {
                    return error(own.node(), own.serving().fault().obstacle().cause());
                }
            }
            if (phase == Phase.LINKING && !rules.mayCommit(state.quorums(), roles.first())) {
                return error(roles.primary(), "other standbys count for commits than before");
            }
            if (phase == Phase.LINKING && cutover.pending().contains(own.node()) && isReady() && step() != Task.LINK) {
                return error(own.node(), "does not have the WAL from which the new catalog was made");
            }
        }
        final int awaited = cutover.pending().stream().min(Integer::compare).orElse(roles.source());
        if (phase.isFrozen() && state.primary() == 0) {
            return local.pausedMillis() > pauseMillisMax()
                    ? error(
                            awaited,
                            "has not finished within the limit of " + pauseMillisMax() / 1000 + " s for the pause")
                    : Optional.empty();
        }
        return switch (phase) {
            // A large backup takes hours.
            case PREPARING -> Optional.empty();
            case PREPARED ->
                local.stepMillis() > PREPARED_MILLIS_MAX
                        ? error(awaited, "has waited for a confirmation for an hour")
                        : Optional.empty();
            default ->
                local.stepMillis() > STEP_MILLIS_MAX
                        ? error(awaited, "has not finished the phase \"" + phase.word() + "\" in time")
                        : Optional.empty();
        };
    }

    private static Optional<CutoverFinding> error(int node, String message) {
        return Optional.of(new CutoverFinding(node, CutoverFinding.Level.ERROR, message, ""));
    }

    private Optional<FailoverState> record(Cutover next) {
        return Optional.of(state.withOrders(state.orders().with(next)));
    }

    /** If the primary has stopped for the cutover, the election prefers it. */
    static FailoverState abandon(FailoverState state, Cutover ended) {
        final Orders orders = state.orders().with(ended);
        final boolean stopped =
                state.orders().cutover().phase().isFrozen() && state.electing().isPresent();
        return state.withOrders(stopped ? orders.withSuccessor(state.lastPrimary(), false) : orders);
    }

    /** The deciding entry. */
    private FailoverState commit() {
        final Cutover cutover = cutover();
        final Roles roles = cutover.roles();
        final Set<Long> former = new HashSet<>(state.origin().formerIds());
        former.add(state.systemId());
        final Origin origin = new Origin(
                cutover.id(),
                cutover.kind(),
                Math.max(state.epoch(), cutover.data().timeline()) + 1,
                cutover.data(),
                cutover.kind() == Kind.RESTORE ? state.origin().programs() : cutover.option("programs"),
                roles.source(),
                roles.kept(),
                former);
        return state.cutOver(
                origin,
                cutover.kind() == Kind.UPGRADE
                        ? nextQuorum(state, roles.first(), roles.kept())
                        : CommitQuorum.of(roles.first(), 0),
                state.orders().with(cutover.in(Phase.STARTING, members)).withSuccessor(roles.primary(), false));
    }

    /**
     * After an upgrade, the upgraded standbys count as before. So another one can stand in for a server that does not
     * start.
     */
    static CommitQuorum nextQuorum(FailoverState state, Set<Integer> first, int kept) {
        final Set<Integer> servers = new HashSet<>(first);
        state.quorums().forEach(quorum -> servers.addAll(quorum.servers()));
        servers.remove(kept);
        return CommitQuorum.of(servers, servers.size() / 2);
    }
}
