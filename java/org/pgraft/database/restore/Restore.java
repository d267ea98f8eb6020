package org.pgraft.database.restore;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.CurrentWal;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Procedure;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.ArchiveReader;
import org.pgraft.database.datadir.History;
import org.pgraft.database.datadir.OfflinePlan;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.database.rules.NewData;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A restore to a point in time. The source recovers the backup while clients work. It is promoted only when there is no
 * primary, because its timeline must be later than all that the cluster has used.
 */
public final class Restore implements Procedure {
    private static final String FOLDER = "restored";

    /** Exists in the folder when the data is complete. */
    private static final String MARK = "complete";

    static final long QUERY_MILLIS = 20_000;

    private static RestoreServer recovery(Job job) {
        return new RestoreServer(job.settings(), job.folders().name(FOLDER));
    }

    @Override
    public void check(Job job) throws IOException, InterruptedException {
        if (job.own().node() == job.cutover().roles().source()) {
            new RecoveryTarget(job.cutover().options()).check();
            BaseBackup.usable(job.settings(), backups(job));
        }
        if (job.own().leads(job.state().epoch())) {
            try {
                final OwnServer server = job.server().within(QUERY_MILLIS);
                // A recovery reaches a time only if a transaction has ended after it. An abort needs no standby.
                final List<String> written = server.rows(
                        "BEGIN READ WRITE", "SELECT pg_current_wal_lsn() FROM pg_current_xact_id()", "ROLLBACK");
                job.made(NewData.replacing(new WalEnd(job.state().epoch(), WalEnd.parseLsn(written.getLast()))));
                CurrentWal.archive(server::rows);
            } catch (IOException e) {
                job.warning("could not archive the latest WAL: " + e.getMessage(), "");
            }
        }
    }

    private static String place(Job job) {
        return job.cutover().options().getOrDefault("backup", job.settings().baseBackup());
    }

    private static List<BaseBackup> backups(Job job) throws IOException, InterruptedException {
        final String place = place(job);
        if (place.isEmpty()) {
            throw Refusal.byOption("no base backup is specified", "Use --backup, or set pgraft.base_backup.");
        }
        return BaseBackup.all(job.settings(), place, job.cutover().options().containsKey("backup"));
    }

    @Override
    public void prepare(Job job) throws IOException, InterruptedException {
        final RecoveryTarget target = new RecoveryTarget(job.cutover().options());
        final List<BaseBackup> all = backups(job);
        final RecoveryTarget.Route route = target.route(BaseBackup.usable(job.settings(), all), job.state());
        target.passedOver(all, route).ifPresent(newer -> job.warning(newer.cause(), newer.hint()));
        final BaseBackup.Facts backup = route.backup().facts();
        if (route.backup() instanceof PlainBackup plain) {
            warnAbout(job, plain, target);
        }
        final boolean comparable = backup.systemId() == job.own().systemId();
        final Locations locations = new Locations(
                comparable ? Tablespaces.locations(job.settings().pgdata()) : Map.of(),
                Stream.of(
                                job.cutover().option("tablespace_mapping"),
                                job.settings().failover().tablespaceMapping())
                        .filter(entries -> !entries.isEmpty())
                        .collect(Collectors.joining(",")));
        final boolean trial = job.cutover().options().containsKey("check");
        if (backup.systemId() != job.state().systemId() && !trial) {
            new OtherSystems(job).checkForeignBackup();
        }
        job.folders().create(FOLDER);
        final RecoveryLog.End end = recovery(job).recover(route, target, locations, text -> {});

        describe(job, route, end);
        final Examination examination = new Examination(job, recovery(job));
        if (target.settings().isEmpty()) {
            examination.checkEnd(route, end);
        }
        // A real restore can do this only when its timeline is known.
        if (trial) {
            examination.checkDatabases(job.state().epoch() + 1);
        }
    }

    private static void warnAbout(Job job, PlainBackup backup, RecoveryTarget target) throws IOException {
        if (backup.manifest().isEmpty()) {
            job.warning(
                    "backup \"" + backup.facts().name() + "\" has no manifest, so its files are not verified",
                    "Make sure that the program that fetched it has succeeded.");
        }
        for (Path newer : PlainBackup.unusable(
                Path.of(place(job)), backup.facts().time(), target.time().orElse(Instant.MAX))) {
            job.warning(
                    "the newer backup \"" + newer + "\" is not used, because it is incomplete, incremental, in the"
                            + " tar format, or not readable",
                    "To restore it, make a full backup in the plain format from it, and name that with --backup.");
        }
    }

    private static void describe(Job job, RecoveryTarget.Route route, RecoveryLog.End end) throws InterruptedException {
        final BaseBackup.Facts backup = route.backup().facts();
        final boolean comparable = backup.systemId() == job.own().systemId();
        job.info(
                "recovered backup \"" + backup.name() + "\" up to "
                        + WalEnd.lsn(end.wal().position()) + " on timeline "
                        + end.wal().epoch() + "; " + end.describeLastCommit(),
                "");
        if (backup.systemId() != job.state().systemId()) {
            job.warning("the backup belongs to another cluster, and replaces all data of this one", "");
        }
        if (route.guessed()) {
            job.warning(
                    "the history of the cluster does not cover the target, so the recovery has followed timeline "
                            + route.timeline() + " of the archive",
                    "If the database was restored since the target, name an earlier one with --timeline.");
        }
        job.warning(
                "all changes after " + (end.lastCommit().isEmpty() ? "the backup" : end.lastCommit())
                        + " will be lost: "
                        + (comparable ? loss(job, end) : Optional.<String>empty()).orElse("their amount is unknown"),
                "");
    }

    /** Empty unless the data of this server continues the restored data, and can be read. */
    private static Optional<String> loss(Job job, RecoveryLog.End end) throws InterruptedException {
        final long timeline = job.own().end().epoch();
        try {
            final Path history = job.settings().pgdata().resolve("pg_wal").resolve(ArchiveReader.historyName(timeline));
            if (!new History(timeline, Files.readString(history, StandardCharsets.ISO_8859_1)).contains(end.wal())) {
                return Optional.empty();
            }
            return job
                    .server()
                    .within(QUERY_MILLIS)
                    .rows("""
                    SELECT format('about %%s transaction(s) and %%s of WAL so far',
                        greatest(pg_snapshot_xmax(pg_current_snapshot())::text::bigint - %d, 0), pg_size_pretty(bytes))
                    FROM pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
                        ELSE pg_current_wal_lsn() END, '%s') bytes WHERE bytes >= 0
                    """.formatted(
                                    end.nextTransaction(), WalEnd.lsn(end.wal().position())))
                    .stream()
                    .findFirst();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    @Override
    public void convert(Job job) throws IOException, InterruptedException {
        final RestoreServer recovery = recovery(job);
        final Path folder = recovery.folder();
        final long used = Math.max(job.state().lastEpoch(), job.own().end().epoch());
        // The result of an earlier attempt can have been recorded, so it must not change.
        if (Files.notExists(folder.resolve(MARK))) {
            final long timeline = Math.max(job.state().epoch(), used + 1);
            new Examination(job, recovery).checkDatabases(timeline);
            if (job.result().hasFailed()) {
                return;
            }
            new OtherSystems(job).disableSubscriptions(recovery, timeline);
            new ClusterObjects(job).copyTo(recovery, timeline);
            recovery.checkTablespaces();
            // With this file, the server would wait until it has caught up with a primary.
            Files.deleteIfExists(folder.resolve("backup_label.old"));
            DurableFile.replace(folder.resolve(MARK), new byte[0], DirectorySync.FSYNC);
        }
        final ControlData control = job.running().control(folder);
        if (control.timeline() <= used
                || !control.text("Database cluster state").equals("shut down")) {
            throw new IOException("the promotion of the restored server was interrupted");
        }
        job.made(new NewData(
                control.systemId(), control.timeline(), job.running().number(), WalEnd.EMPTY, 0));
    }

    @Override
    public void switchFiles(Job job) throws IOException, InterruptedException {
        final RestoreServer recovery = recovery(job);
        final ServerFiles files = recovery.files();
        if (!Files.exists(recovery.folder().resolve("base"))) {
            throw new Refusal("the restored files are missing", "Repeat pgraft restore.");
        }
        if (!job.value("archive_mode").equals("off")) {
            markForArchive(
                    files.walFolder(recovery.name()),
                    job.state().origin().data().timeline());
        }
        OfflinePlan.cutOver(files.unused(ServerFiles.Kind.OLD, WalEnd.EMPTY), recovery.name())
                .write(files);
    }

    /** Later recoveries need the files that the promotion has written. The next promotion omits the incomplete one. */
    private static void markForArchive(Path wal, long timeline) throws IOException {
        final Path status = wal.resolve("archive_status");
        for (Path file : DurableFile.list(wal)) {
            final String name = file.getFileName().toString();
            if (name.matches("\\w{8}\\.history|%08X\\w{16}".formatted(timeline))
                    && Files.notExists(status.resolve(name + ".done"))) {
                Files.write(status.resolve(name + ".ready"), new byte[0]);
            }
        }
        DurableFile.sync(status);
    }

    @Override
    public void finish(Job job) throws IOException, InterruptedException {
        job.info(
                "each server keeps its old files, here in "
                        + job.folders().files().folder("old-*"),
                "Delete them when you no longer need them, also below pg_wal and the tablespaces.");
        if (!DurableFile.list(job.settings().pgdata().resolve("pg_twophase")).isEmpty()) {
            job.warning(
                    "the restored data has prepared transactions", "Commit or roll back those in pg_prepared_xacts.");
        }
    }
}
