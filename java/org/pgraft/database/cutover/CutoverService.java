package org.pgraft.database.cutover;

import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.upgrade.Aftercare;
import org.pgraft.database.upgrade.DebianStart;
import org.pgraft.shared.health.ServerState;

/**
 * Takes the steps of this server in a cutover, as {@link CutoverDecision} decides them.
 *
 * <p>Threads: the rounds of failover call the methods, and none blocks. {@link CutoverWork} runs the tasks.
 */
public final class CutoverService {
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long WRITE_AGAIN_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Clients do not wait longer for the statistics, whatever hangs. */
    private static final long ANALYZING_MILLIS_MAX = 60_000;

    /** The restart of the leader would interrupt the primary lease, so it waits this long for a transfer. */
    private static final long TRANSFER_MILLIS = 30_000;

    /** Whether the server shall restart to use its new files. */
    public enum Restart {
        NO,
        IN_TURN,
        NOW
    }

    /**
     * What a cutover needs from the server.
     *
     * @param waiting see {@link CutoverDecision#waiting}
     * @param analyzing whether clients wait for the statistics
     */
    public record Wish(Optional<Desired> waiting, Restart restart, boolean analyzing) {
        static final Wish NONE = new Wish(Optional.empty(), Restart.NO, false);
    }

    private record Attempt(long cutover, Task task, CompletableFuture<Result> result, long begunNanos) {}

    private final CutoverWork work;
    private final BooleanSupplier cancelRebuild;
    private final Consumer<Boolean> expectRestarts;
    private final Rules rules;
    private final CutoverTimes times = new CutoverTimes();

    private volatile Runnable changed = () -> {};

    /** The last task; null before the first. */
    private Attempt attempt;

    private boolean busy;
    private boolean standbyKept;
    private Optional<DebianStart> misnamed = Optional.empty();

    /** Why the server could not get its new files, or cannot read them. */
    private Optional<CutoverFinding> failure = Optional.empty();

    /**
     * @param cancelRebuild ends a copy of the primary, and returns true when none can replace the files any more
     * @param expectRestarts receives whether a majority of the members restarts
     */
    public CutoverService(
            Rules rules, CutoverWork work, BooleanSupplier cancelRebuild, Consumer<Boolean> expectRestarts) {
        this.rules = rules;
        this.work = work;
        this.cancelRebuild = cancelRebuild;
        this.expectRestarts = expectRestarts;
    }

    /** Sets what to call when a task has ended. */
    public void onChange(Runnable requestRound) {
        changed = requestRound;
    }

    /** Whether the rounds must not become rare. */
    public boolean isBusy() {
        return busy;
    }

    /** @param propose proposes the next replicated state, unless another proposal is open */
    public Wish round(
            ServerReport own,
            FailoverState state,
            LeaderView seen,
            Set<Integer> members,
            boolean ledElsewhere,
            Consumer<FailoverState> propose,
            long nowNanos) {
        work.watchBackups(own, state, nowNanos);
        final Cutover cutover = state.orders().cutover();
        if (cutover.id() == 0) {
            return Wish.NONE;
        }
        if (attempt == null) {
            misnamed = work.misnamed();
        }
        standbyKept = state.origin().kept() != 0;
        final CutoverDecision decision = new CutoverDecision(
                rules,
                state,
                members,
                own,
                times.see(state, seen, members, work.release(), work.cannotLink(), nowNanos));
        expectRestarts.accept(state.awaitsNewData());
        final Task task = decision.task();
        final Optional<Result> result = task == Task.NONE ? Optional.empty() : advance(task, state, own, nowNanos);
        // While this node leaves the group, the members are unknown.
        if (!members.isEmpty()) {
            decision.change().or(() -> result.flatMap(decision::completed)).ifPresent(propose);
        }
        busy = cutover.phase().compareTo(Cutover.Phase.DONE) < 0;
        if (!task.isRepeated() || result.isPresent()) {
            failure = result.filter(any -> task.isRepeated())
                    .flatMap(found -> found.findings().stream()
                            .filter(CutoverFinding::isError)
                            .findFirst());
        }
        final boolean planned = task.switches()
                && result.isPresent()
                && failure.isEmpty()
                && (decision.restartsAtOnce()
                        || ledElsewhere
                        || decision.local().stepMillis() > TRANSFER_MILLIS);
        return new Wish(
                decision.waiting(),
                !planned ? Restart.NO : decision.restartsAtOnce() ? Restart.NOW : Restart.IN_TURN,
                cutover.phase() == Cutover.Phase.STARTING
                        && decision.local().stepMillis() < ANALYZING_MILLIS_MAX
                        && Aftercare.lacksStatistics(state.origin()));
    }

    /** Begins a task, unless it runs or has run. Returns its result as soon as there is one. */
    private Optional<Result> advance(Task task, FailoverState state, ServerReport own, long nowNanos) {
        final long id = state.orders().cutover().id();
        if (attempt != null && attempt.cutover() == id && attempt.task() == task) {
            final Optional<Result> result = Optional.ofNullable(attempt.result().getNow(null));
            if (result.isPresent() && isDueAgain(task, result.get(), nowNanos - attempt.begunNanos())) {
                attempt = null;
            }
            return result;
        }
        if (task.switches() && !cancelRebuild.getAsBoolean()) {
            return Optional.empty();
        }
        attempt = new Attempt(id, task, work.begin(task, state, own), nowNanos);
        attempt.result().thenRun(changed);
        return Optional.empty();
    }

    private static boolean isDueAgain(Task task, Result result, long elapsedNanos) {
        return task == Task.WRITE_BUFFERS
                ? elapsedNanos > (result.hasFailed() ? RETRY_NANOS : WRITE_AGAIN_NANOS)
                : task.isRepeated() && result.hasFailed() && elapsedNanos > RETRY_NANOS;
    }

    /** The code for what {@link #explain} adds, as the column {@code cutover} of the status; can be empty. */
    public String column() {
        return failure.map(found -> found.code().word()).orElse(misnamed.isPresent() ? "misnamed" : "");
    }

    /** Replaces a condition if the server cannot get or read its new files. Warns of an outdated name on Debian. */
    public Condition explain(Condition condition) {
        return failure.map(found -> new Condition(
                        found.code() == CutoverFinding.Code.UNVERIFIED ? condition.state() : ServerState.FAILED,
                        new Obstacle(found.message(), (found.hint() + " {server} then continues by itself.").strip())))
                .or(() -> misnamed.filter(any -> condition.state().works())
                        .map(start -> condition.and(start.warning(work.release(), standbyKept))))
                .orElse(condition);
    }
}
