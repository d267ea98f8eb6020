package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.pgraft.database.cutover.work.Folders;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Procedure;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.OfflinePlan;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A major upgrade. {@code pg_upgrade} makes a new catalog, and leaves the files of tables and indexes as they are. So
 * one server runs it on a {@link Skeleton} of its files. Then each server combines the {@link CatalogFile} with hard
 * links to its own tables.
 */
public final class Upgrade implements Procedure {
    /** The folder with the new data of this server. */
    private static final String NEW = "new";

    /** What remains of the old data: its catalog, and links to tables that the new release changes. */
    private static final String REST = "rest";

    /**
     * The shutdown, the transfer of the catalog, the start and the election mostly need CPU time: about so many times
     * as much as initdb.
     */
    private static final int RESTART_FACTOR = 6;

    /** A short overload during initdb must not prevent the upgrade. */
    private static final long RESTART_MILLIS_MAX = 10_000;

    /** Under load, clients continue for about this time after the servers have written their buffers. */
    private static final long HAND_OVER_MILLIS = 2000;

    /** The first statistics take about this part of the time of pg_upgrade. */
    private static final int STATISTICS_DIVISOR = 5;

    /** A checkpoint record is shorter, also with the header of a page in it. */
    private static final int CHECKPOINT_BYTES_MAX = 200;

    private static final int LINK_ATTEMPTS = 5;

    private final CatalogSource catalogs;
    private final AtomicInteger failedLinks = new AtomicInteger();

    /** A directory with an empty server for the next conversion; null if there is none, as after a restart. */
    private Path workplace;

    /** The last task before the pause; null after a restart. */
    private Job flushed;

    public Upgrade(CatalogSource catalogs) {
        this.catalogs = catalogs;
    }

    /** Whether this server should copy the primary instead. Any thread. */
    public boolean cannotLink() {
        return failedLinks.get() >= LINK_ATTEMPTS;
    }

    @Override
    public void check(Job job) throws IOException, InterruptedException {
        final NewRelease next = NewRelease.ordered(job);
        if (next.release().number() < job.running().number()) {
            throw new Refusal(
                    "runs PostgreSQL " + job.running().number() + ", which is later than "
                            + next.release().number(),
                    "");
        }
        next.requireInstalled();
        try {
            next.requireStart();
        } catch (Refusal e) {
            job.failed(e);
        }
        if (!job.own().member().isWitness()) {
            new UpgradeChecks(job, next).run();
        }
        if (job.own().role() == ServerReport.Role.PRIMARY) {
            job.server().checkpoint();
        }
    }

    /** The rehearsal takes the same steps as the conversion, while clients work. */
    @Override
    public void prepare(Job job) throws IOException, InterruptedException {
        final NewRelease next = NewRelease.ordered(job);
        final Path scratch = job.folders().scratch();
        final Skeleton skeleton = new Skeleton(job, scratch.resolve("old"));
        skeleton.copyRunning();
        final LoginTriggers logins = new LoginTriggers(job);
        logins.tryBefore(skeleton);
        skeleton.imitateSlots();
        final long beforeInitdb = System.nanoTime();
        next.initdb(scratch.resolve(NEW));
        final long begun = System.nanoTime();
        makeCatalog(job, next, skeleton, scratch.resolve(NEW));
        final long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
        job.expectPause(
                Math.min(RESTART_FACTOR * TimeUnit.NANOSECONDS.toMillis(begun - beforeInitdb), RESTART_MILLIS_MAX)
                        + lastWritesMillis(job.server())
                        + millis
                        + (next.release().number() < Aftercare.KEEPS_STATISTICS ? millis / STATISTICS_DIVISOR : 0));
        new StaleIndexes(job, next.release()).report();
        TemporaryServer.run(job, next.release(), scratch.resolve(NEW), converted -> {
            logins.tryAfter(converted);
            new ExtensionUpdates(job).rehearse(converted);
        });
        job.folders().deleteScratch();
    }

    /** Measures how long the disk needs for the buffers that the present load dirties just before the shutdown. */
    private static long lastWritesMillis(OwnServer server) throws IOException, InterruptedException {
        // Without load, there is nothing to wait for.
        TimeUnit.MILLISECONDS.sleep(Math.min(server.checkpoint(), HAND_OVER_MILLIS));
        return server.checkpoint();
    }

    /** Returns the checksum of the {@link CatalogFile}. */
    private static long makeCatalog(Job job, NewRelease next, Skeleton skeleton, Path converted)
            throws IOException, InterruptedException {
        final NewDefaults defaults = new NewDefaults(job, next.release());
        defaults.report();
        defaults.configure(converted);
        new PgUpgrade(job, next.release(), skeleton.data(), converted).run();
        defaults.record(converted);
        new StaleIndexes(job, next.release()).record(converted);
        return new CatalogFile(job.folders()).pack(converted, skeleton);
    }

    /** The operator can have confirmed long after the rehearsal. */
    public void flush(Job job) throws IOException, InterruptedException {
        check(job);
        requireSlotsConverted(job);
        NewRelease.ordered(job).launcher().install();
        if (job.own().role() != ServerReport.Role.PRIMARY) {
            job.server().checkpoint();
        }
        if (job.own().node() == job.cutover().roles().source()) {
            workplace = job.folders().fastScratch(UpgradeChecks.spaceNeeded(job));
            NewRelease.ordered(job).copyEmptyServer(workplace.resolve(NEW));
        }
        // The next sync is in the pause, and shall have little to do.
        job.folders().create(NEW);
        job.folders().sync(NEW);
        flushed = job;
    }

    @Override
    public void convert(Job job) throws IOException, InterruptedException {
        final NewRelease next = NewRelease.ordered(job);
        final Path scratch = workplace != null ? workplace : job.folders().scratch();
        workplace = null;
        if (flushed != null) {
            job.logInLike(flushed);
        }
        final Path converted = scratch.resolve(NEW);
        final Skeleton skeleton = new Skeleton(job, scratch.resolve("old"));
        requireFinalFiles(job);
        skeleton.copyStopped();
        if (Files.notExists(converted)) {
            next.copyEmptyServer(converted);
        }
        final long checksum = makeCatalog(job, next, skeleton, converted);
        final ControlData control = next.release().control(converted);
        job.made(new NewData(
                control.systemId(),
                control.timeline(),
                next.release().number(),
                job.own().end(),
                checksum));
    }

    /**
     * The tables of all servers are the same, and on disk, if their last checkpoint is that of the primary's shutdown.
     * Their sizes can differ.
     */
    private static void requireFinalFiles(Job job) throws IOException, InterruptedException {
        if (!hasFinalCheckpoint(job)) {
            job.server().checkpoint();
            if (!hasFinalCheckpoint(job)) {
                throw new IOException("its WAL does not end with a clean shutdown of the primary");
            }
        }
    }

    private static boolean hasFinalCheckpoint(Job job) throws IOException, InterruptedException {
        final ControlData control = job.running().control(job.settings().pgdata());
        final WalEnd end = job.own().end();
        return control.timeline() == end.epoch()
                && control.redo() == control.position("Latest checkpoint location")
                && end.position() - control.redo() <= CHECKPOINT_BYTES_MAX;
    }

    /** Only the primary has all logical slots. */
    private static void requireSlotsConverted(Job job) throws IOException, InterruptedException {
        final Cutover.Roles roles = job.cutover().roles();
        if (job.own().node() == roles.primary()
                && roles.source() != roles.primary()
                && DurableFile.list(job.settings().pgdata().resolve("pg_replslot")).stream()
                        .anyMatch(slot -> !slot.getFileName().toString().startsWith("pgraft_"))
                && !job.server().rows("SELECT 1" + UpgradeChecks.LOGICAL_SLOTS).isEmpty()) {
            throw new Refusal("a logical replication slot was created after the rehearsal", "Repeat the command.");
        }
    }

    /** Before the commit. */
    public void link(Job job) throws IOException, InterruptedException {
        requireSlotsConverted(job);
        if (job.own().node() != job.cutover().roles().kept()) {
            link(
                    job,
                    NewRelease.ordered(job),
                    job.cutover().data(),
                    job.cutover().roles().source());
        }
    }

    private void link(Job job, NewRelease next, NewData data, int source) throws IOException, InterruptedException {
        final Folders folders = job.folders();
        final CatalogFile catalog = new CatalogFile(folders);
        // The result of an earlier attempt can have been recorded, so it must not be destroyed.
        if (Files.exists(completeMark(job))) {
            return;
        }
        folders.deleteScratch();
        requireFinalFiles(job);
        catalog.fetch(catalogs, source, data.checksum());
        catalog.unpack(NEW, job.own().node() == source, next);
        folders.sync(NEW);
        DurableFile.replace(completeMark(job), new byte[0], DirectorySync.FSYNC);
    }

    /** The exchange moves the mark away with the files. PostgreSQL clears this directory at its start. */
    private static Path completeMark(Job job) {
        return job.folders().path(NEW).resolve("pg_snapshots/complete");
    }

    @Override
    public void switchFiles(Job job) throws IOException, InterruptedException {
        if (Files.notExists(completeMark(job))) {
            NewRelease.committed(job).adopt();
            // While the first servers restart, no member can send the catalog.
            if (job.state().primary() != 0) {
                failedLinks.incrementAndGet();
            }
            link(
                    job,
                    NewRelease.committed(job),
                    job.state().origin().data(),
                    job.state().origin().source());
            failedLinks.set(0);
        }
        OfflinePlan.cutOver(job.folders().name(REST), job.folders().name(NEW))
                .write(job.folders().files());
    }

    /** The old files stay until an operator deletes them, unless they have no data of users. */
    public void switchToEmpty(Job job) throws IOException, InterruptedException {
        final Folders folders = job.folders();
        final NewRelease next = NewRelease.committed(job);
        next.adopt();
        next.initdb(folders.create("blank"), "--waldir=" + folders.files().walFolder(folders.name("blank")));
        folders.sync("blank");
        final String replaced = ReplacedFiles.end(job.state(), job.own()).isEmpty()
                ? folders.name(REST)
                : folders.files().unused(ServerFiles.Kind.OLD, WalEnd.EMPTY);
        OfflinePlan.cutOver(replaced, folders.name("blank")).write(folders.files());
    }

    @Override
    public void finish(Job job) throws IOException, InterruptedException {
        new Aftercare(job).finish();
    }
}
