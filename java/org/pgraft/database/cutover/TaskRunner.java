package org.pgraft.database.cutover;

import java.io.IOException;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Procedure;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.cutover.work.TableSample;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.SpaceWatch;
import org.pgraft.database.restore.BackupWatch;
import org.pgraft.database.restore.Restore;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.upgrade.Aftercare;
import org.pgraft.database.upgrade.CatalogSource;
import org.pgraft.database.upgrade.DebianStart;
import org.pgraft.database.upgrade.Rollback;
import org.pgraft.database.upgrade.Upgrade;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.settings.Settings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the tasks of cutovers with the files and programs of this machine.
 *
 * <p>Threads: the rounds of failover call the methods. One more thread runs one task at a time. It starts when it is
 * first needed.
 */
public final class TaskRunner implements CutoverWork, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TaskRunner.class);

    private final Supplier<Settings> settings;
    private final Supplier<String> memberRole;
    private final int release;
    private final ExecutorService thread = EngineThreads.single("pgraft-cutover");
    private final BackupWatch backups = new BackupWatch();
    private final Upgrade upgrade;

    private Future<?> running = CompletableFuture.completedFuture(null);

    /** @param memberRole the role with which the members log in; empty if the settings name it */
    public TaskRunner(Supplier<Settings> settings, CatalogSource catalogs, Supplier<String> memberRole)
            throws IOException {
        this.settings = settings;
        this.memberRole = memberRole;
        upgrade = new Upgrade(catalogs);
        release = settings.get().failover().enabled()
                ? Integer.parseInt(new ServerFiles(settings.get().pgdata()).version())
                : 0;
    }

    @Override
    public int release() {
        return release;
    }

    @Override
    public boolean cannotLink() {
        return upgrade.cannotLink();
    }

    @Override
    public CompletableFuture<Result> begin(Task task, FailoverState state, ServerReport own) {
        running.cancel(true);
        final long id = task.switches()
                ? state.origin().cutover()
                : state.orders().cutover().id();
        final Job job = new Job(settings.get(), release, memberRole.get(), state, own, id);
        final CompletableFuture<Result> result = new CompletableFuture<>();
        running = thread.submit(() -> result.complete(run(task, job)));
        return result;
    }

    private Result run(Task task, Job job) {
        final long begun = System.nanoTime();
        try {
            perform(task, job);
        } catch (IOException | RuntimeException e) {
            job.failed(e);
        } catch (InterruptedException e) {
            // That is the usual end of this task.
            if (task != Task.WRITE_BUFFERS) {
                job.error("was interrupted", "");
            }
        }
        final String name = task.name().toLowerCase(Locale.ROOT);
        LOG.info(
                "task \"{}\" of the cutover took {} ms",
                name,
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun));
        job.result().findings().stream()
                .filter(CutoverFinding::isError)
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
            case WRITE_BUFFERS -> job.server().checkpoint();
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

    @Override
    public void watchBackups(ServerReport own, FailoverState state, long nowNanos) {
        if (!own.member().isWitness()) {
            backups.round(settings.get(), state, nowNanos);
        }
    }

    @Override
    public Optional<DebianStart> misnamed() {
        return DebianStart.of(settings.get()).filter(start -> start.isMisnamed(release));
    }

    @Override
    public void close() {
        backups.close();
        thread.shutdownNow();
    }
}
