package org.pgraft.database.restore;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.ControlData;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks regularly that this server could begin a restore from {@code pgraft.base_backup}. It reads no table of the
 * backup. The result is a file for {@code health.sql}, with three lines: the setting, the problem and the hint.
 *
 * <p>Threads: one thread at a time calls {@link #round}. One more thread runs the checks.
 */
public final class BackupWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackupWatch.class);
    private static final String RESULT = "pgsql_tmp_pgraft/backup_check";
    private static final String HINT = "Take a base backup, or correct pgraft.base_backup and restore_command.";

    /** Also the time limit of a check. */
    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(5);

    /** After a problem, the next check comes soon, unless checks are expensive. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final int RETRY_DURATIONS = 20;

    private final ExecutorService thread = EngineThreads.single("pgraft-backups");
    private Future<?> check = CompletableFuture.completedFuture(null);
    private List<String> checked = List.of();
    private long begunNanos;
    private volatile long pauseNanos;

    /** Starts a check if it is time, or if the settings have changed. Does not block. */
    public void round(Settings settings, FailoverState state, long nowNanos) {
        final List<String> wanted = List.of(settings.baseBackup(), settings.restoreCommand());
        final boolean changed = !wanted.equals(checked);
        // While the primary changes, its timeline cannot be in the archive.
        if (state.primary() == 0 || state.lastOutageUnknown() || (!changed && nowNanos - begunNanos < pauseNanos)) {
            return;
        }
        check.cancel(true);
        checked = wanted;
        begunNanos = nowNanos;
        pauseNanos = INTERVAL_NANOS;
        if (!settings.baseBackup().isEmpty()) {
            check = thread.submit(() -> check(settings, state, changed));
        }
    }

    /** If a check hangs, the file becomes old, which {@code health.sql} reports. */
    private void check(Settings settings, FailoverState state, boolean changed) {
        final long begun = System.nanoTime();
        try {
            if (changed) {
                write(settings, "");
            }
            final String problem = problem(settings, state);
            write(settings, settings.baseBackup() + "\n" + problem);
            if (!problem.isEmpty()) {
                pauseNanos = Math.min(INTERVAL_NANOS, RETRY_NANOS + RETRY_DURATIONS * (System.nanoTime() - begun));
            }
        } catch (IOException e) {
            LOG.warn("could not record the check of the base backups: {}", e.toString());
        } catch (InterruptedException e) {
            LOG.info("the check of the base backups was interrupted");
        }
    }

    private static String problem(Settings settings, FailoverState state) throws InterruptedException {
        try {
            final RecoveryTarget.Route route = StandbyBackup.route(settings, state);
            route.backup()
                    .checkWal(
                            route.history(),
                            ControlData.read(Path.of(settings.failover().programs()), settings.pgdata())
                                    .segmentBytes());
            return "";
        } catch (Refusal e) {
            // The options of pgraft restore do not help here.
            return line(e.getMessage()) + (e.isByOption() ? HINT : e.hint());
        } catch (IOException | RuntimeException e) {
            return line(e.getClass() == IOException.class ? e.getMessage() : e.toString()) + HINT;
        }
    }

    /** The database that shows the text can have any encoding. */
    private static String line(String text) {
        return text.replaceAll("\\s+", " ").replaceAll("[^ -~]", "?") + "\n";
    }

    private static void write(Settings settings, String text) throws IOException {
        final Path file = settings.pgdata().resolve(RESULT);
        Files.createDirectories(file.getParent());
        DurableFile.replace(file, text.getBytes(StandardCharsets.UTF_8), DirectorySync.FSYNC);
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
