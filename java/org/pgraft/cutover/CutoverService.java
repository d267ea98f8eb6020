package org.pgraft.cutover;

import java.io.IOException;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.pgraft.common.EngineThreads;
import org.pgraft.config.Settings;
import org.pgraft.cutover.restore.BackupWatch;
import org.pgraft.cutover.restore.Restore;
import org.pgraft.cutover.upgrade.Aftercare;
import org.pgraft.cutover.upgrade.CatalogSource;
import org.pgraft.cutover.upgrade.DebianStart;
import org.pgraft.cutover.upgrade.Rollback;
import org.pgraft.cutover.upgrade.Upgrade;
import org.pgraft.cutover.work.Job;
import org.pgraft.cutover.work.Procedure;
import org.pgraft.cutover.work.Result;
import org.pgraft.cutover.work.TableSample;
import org.pgraft.failover.Cutover;
import org.pgraft.failover.Desired;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.Finding;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.Origin;
import org.pgraft.failover.Rules;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.condition.Condition;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.failover.condition.ServerState;
import org.pgraft.failover.offline.ServerFiles;
import org.pgraft.failover.offline.SpaceWatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the steps of this server in a cutover, as {@link CutoverDecision} decides them.
 *
 * <p>Threads: the rounds of failover call the methods, and none blocks. One more thread runs one task at a time. It
 * starts when it is first needed.
 */
public final class CutoverService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CutoverService.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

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

    private record Attempt(
            long cutover, Task task, Future<?> running, CompletableFuture<Result> result, long begunNanos) {}

    private final Supplier<Settings> settings;
    private final BooleanSupplier cancelRebuild;
    private final Consumer<Boolean> expectRestarts;
    private final Supplier<String> memberRole;
    private final int release;
    private final Rules rules = new Rules();
    private final CutoverTimes times = new CutoverTimes();
    private final ExecutorService thread = EngineThreads.single("pgraft-cutover");
    private final BackupWatch backups = new BackupWatch();
    private final Upgrade upgrade;

    private volatile Runnable changed = () -> {};

    /** The last task; null before the first. */
    private Attempt attempt;

    private boolean busy;

    /** Empty until there has been a cutover, and on other systems. */
    private Optional<DebianStart> debian = Optional.empty();

    private boolean standbyKept;

    /** Why the server could not get its new files, or cannot read them. */
    private Optional<Finding> failure = Optional.empty();

    /**
     * @param cancelRebuild ends a copy of the primary, and returns true when none can replace the files any more
     * @param expectRestarts receives whether a majority of the members restarts
     * @param memberRole the role with which the members log in; empty if the settings name it
     */
    public CutoverService(
            Supplier<Settings> settings,
            CatalogSource catalogs,
            BooleanSupplier cancelRebuild,
            Consumer<Boolean> expectRestarts,
            Supplier<String> memberRole)
            throws IOException {
        this.settings = settings;
        this.cancelRebuild = cancelRebuild;
        this.expectRestarts = expectRestarts;
        this.memberRole = memberRole;
        upgrade = new Upgrade(catalogs);
        release = settings.get().failover().enabled()
                ? Integer.parseInt(new ServerFiles(settings.get().pgdata()).version())
                : 0;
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
        if (!own.member().isWitness()) {
            backups.round(settings.get(), state, nowNanos);
        }
        final Cutover cutover = state.orders().cutover();
        if (cutover.id() == 0) {
            return Wish.NONE;
        }
        if (attempt == null) {
            debian = DebianStart.of(settings.get());
        }
        standbyKept = state.origin().kept() != 0;
        final CutoverDecision decision = new CutoverDecision(
                rules, state, members, own, times.see(state, seen, members, release, upgrade.cannotLink(), nowNanos));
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
                    .flatMap(found ->
                            found.findings().stream().filter(Finding::isError).findFirst());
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
            if (task.isRepeated()
                    && result.filter(Result::hasFailed).isPresent()
                    && nowNanos - attempt.begunNanos() > RETRY_NANOS) {
                attempt = null;
            }
            return result;
        }
        if (task.switches() && !cancelRebuild.getAsBoolean()) {
            return Optional.empty();
        }
        if (attempt != null) {
            attempt.running().cancel(true);
        }
        final Job job = new Job(
                settings.get(),
                release,
                memberRole.get(),
                state,
                own,
                task.switches() ? state.origin().cutover() : id);
        final CompletableFuture<Result> result = new CompletableFuture<>();
        attempt = new Attempt(
                id,
                task,
                thread.submit(() -> {
                    result.complete(run(task, job));
                    changed.run();
                }),
                result,
                nowNanos);
        return Optional.empty();
    }

    private Result run(Task task, Job job) {
        final long begun = System.nanoTime();
        try {
            perform(task, job);
        } catch (IOException | RuntimeException e) {
            job.failed(e);
        } catch (InterruptedException e) {
            job.error("was interrupted", "");
        }
        final String name = task.name().toLowerCase(Locale.ROOT);
        LOG.info(
                "task \"{}\" of the cutover took {} ms",
                name,
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun));
        job.result().findings().stream()
                .filter(Finding::isError)
                .forEach(error -> LOG.warn("task \"{}\" of the cutover has failed: {}", name, error.message()));
        return job.result();
    }

    private void perform(Task task, Job job) throws IOException, InterruptedException {
        final Origin origin = job.state().origin();
        final Procedure procedure =
                switch (task.switches() ? origin.kind() : job.cutover().kind()) {
                    case UPGRADE -> upgrade;
                    case RESTORE -> new Restore();
                    case ROLLBACK -> new Rollback();
                };
        switch (task) {
            case NONE -> throw new IllegalArgumentException();
            case CHECK -> {
                // If this cutover is canceled, the last one continues with its folders.
                if (!job.state().awaitsNewData()) {
                    job.folders().clean(origin.cutover());
                }
                procedure.check(job);
            }
            case PREPARE ->
                SpaceWatch.forClients(job.folders().files())
                        .run("the " + job.cutover().kind().word(), () -> procedure.prepare(job));
            case FLUSH -> upgrade.flush(job);
            case CONVERT -> procedure.convert(job);
            case LINK -> upgrade.link(job);
            case SWITCH -> procedure.switchFiles(job);
            case SWITCH_EMPTY -> upgrade.switchToEmpty(job);
            case ANALYZE -> new Aftercare(job).analyze();
            case FINISH -> procedure.finish(job);
            case VERIFY -> new TableSample(job).read();
            case CLEAN, CLEAN_ALL -> {
                job.folders().clean(task == Task.CLEAN ? origin.cutover() : 0);
                final Optional<DebianStart> start = DebianStart.of(job.settings());
                if (start.isPresent()) {
                    start.get().removeUnusedLauncher(release);
                }
            }
        }
    }

    /** Replaces a condition if the server cannot get or read its new files. Warns of an outdated name on Debian. */
    public Condition explain(Condition condition) {
        return failure.map(found -> new Condition(
                        found.message().startsWith(Finding.UNREADABLE) ? condition.state() : ServerState.FAILED,
                        new Obstacle(found.message(), (found.hint() + " {server} then continues by itself.").strip())))
                .or(() -> debian.map(start -> start.explain(condition, release, standbyKept)))
                .orElse(condition);
    }

    @Override
    public void close() {
        backups.close();
        thread.shutdownNow();
    }
}
