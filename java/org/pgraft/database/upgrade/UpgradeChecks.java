package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.os.FreeSpace;

/** Finds what would make an upgrade fail on this server, or would be lost. The rehearsal checks the schema. */
record UpgradeChecks(Job job, NewRelease next) {
    static final String LOGICAL_SLOTS = " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary";

    /** pg_upgrade keeps logical slots, and the state of subscriptions, from this release on. */
    static final int KEEPS_REPLICATION = 17;

    /** The skeleton, the result of pg_upgrade and its WAL, the dump, and the new data. */
    private static final int CATALOG_COPIES = 5;

    private static final int SEGMENTS = 10;

    /** The pause would also last until a subscriber or a standby has processed more WAL than this. */
    private static final long LAG_BYTES_MAX = 64 << 20;

    void run() throws IOException, InterruptedException {
        final boolean primary = job.own().role() == ServerReport.Role.PRIMARY;
        try {
            new InstallationChecks(job, next).run();
        } catch (IOException e) {
            job.failed(e);
        }
        checkFiles();
        new WalArchive(job).check();
        if (primary) {
            for (OwnServer database : job.server().databases()) {
                new SchemaChecks(job, database).run();
            }
            checkReplication();
            for (String count : job.server().rows("SELECT count(*) FROM pg_prepared_xacts HAVING count(*) > 0")) {
                job.error(
                        "there are prepared transactions (" + count + ")",
                        "Commit them, or roll them back. The view pg_prepared_xacts shows them.");
            }
        } else {
            checkStandby();
        }
    }

    /** pg_upgrade reads all WAL that logical slots retain. */
    static long spaceNeeded(Job job) throws IOException, InterruptedException {
        final String retained =
                "SELECT greatest(0, max(" + job.own().end().position() + " - (restart_lsn - '0/0')))" + LOGICAL_SLOTS;
        return CATALOG_COPIES * Skeleton.bytes(job)
                + walBytes(job)
                + Long.parseLong(job.server().rows(retained).get(0));
    }

    private static long walBytes(Job job) throws IOException, InterruptedException {
        return SEGMENTS * job.running().control(job.settings().pgdata()).segmentBytes();
    }

    private void checkFiles() throws IOException, InterruptedException {
        final Path data = job.settings().pgdata();

        final FreeSpace space = new FreeSpace();
        space.add(data, spaceNeeded(job));
        space.add(data.resolve("pg_wal"), walBytes(job));
        space.require("the upgrade", "Free disk space");
        for (Path location : Tablespaces.directories(data)) {
            for (Path used :
                    Tablespaces.files(location, Integer.toString(next.release().number()))) {
                job.error(
                        "\"" + used + "\" exists already",
                        "The upgrade needs this name for a tablespace. Move the directory away if no server uses it.");
            }
        }
    }

    private void checkStandby() throws IOException, InterruptedException {
        if (job.server().rows("SELECT pg_is_wal_replay_paused()").contains("t")) {
            job.error("its replay is paused", "Run SELECT pg_wal_replay_resume() there.");
        }
        if (!job.value("recovery_min_apply_delay").equals("0")) {
            job.add(
                    CutoverFinding.Level.INFO,
                    CutoverFinding.Code.DELAYED,
                    "keeps the old release until its delay has passed",
                    "");
        } else if (job.cutover().phase() == Cutover.Phase.FLUSHING
                && job.server()
                        .rows("SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > " + LAG_BYTES_MAX)
                        .contains("t")) {
            job.error("its replay is far behind", "Wait until it has caught up.");
        }
        for (String slot : job.server()
                .rows("SELECT slot_name" + LOGICAL_SLOTS
                        + " AND to_jsonb(pg_replication_slots) ->> 'failover' IS DISTINCT FROM 'true'")) {
            job.warning("replication slot \"" + slot + "\" of this standby will be lost", "");
        }
    }

    private void checkReplication() throws IOException, InterruptedException {
        final OwnServer server = job.server();
        final boolean kept = job.running().number() >= KEEPS_REPLICATION;
        final String loses = "pg_upgrade of PostgreSQL " + job.running().number() + " would lose ";
        final Set<String> read = new HashSet<>();
        for (String row : server.rows("SELECT active, slot_name" + LOGICAL_SLOTS)) {
            final String slot = "replication slot \"" + row.substring(2) + "\"";
            job.mustConvert();
            if (!kept) {
                job.error(loses + slot, "Drop it, and create it again after the upgrade.");
            } else if (row.startsWith("f")) {
                job.error(
                        "nobody reads " + slot + ", and pg_upgrade fails if it has unread WAL",
                        "Start its subscriber, or drop it.");
            } else {
                read.add(row.substring(2));
            }
        }
        for (String slot : server.rows(
                "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary AND"
                        + " slot_name !~ '^pgraft_'")) {
            job.warning(
                    "replication slot \"" + slot + "\" will be lost",
                    "A standby outside the cluster needs a new base backup after the upgrade.");
        }
        for (String slot : server.rows("SELECT slot_name" + LOGICAL_SLOTS
                + " AND active AND pg_current_wal_lsn() - confirmed_flush_lsn > " + LAG_BYTES_MAX)) {
            read.remove(slot);
            job.error(
                    "the subscriber of replication slot \"" + slot + "\" is far behind",
                    "Wait until it has caught up.");
        }
        for (String slot : SlotReaders.findSlow(server, read)) {
            job.error(
                    "the subscriber of replication slot \"" + slot + "\" confirms too rarely or too late, and"
                            + " pg_upgrade fails if the slot has unread WAL",
                    "Let it confirm its position each second, also without changes, or drop the slot. For"
                            + " pg_recvlogical, use the options -F 1 -s 1.");
        }
        for (String origin : server.rows("SELECT roname FROM pg_replication_origin WHERE roname !~ '^pg_'")) {
            job.error(
                    loses + "replication origin \"" + origin + "\"",
                    "Note its position, drop it, and create it again after the upgrade.");
        }
        if (job.value("track_commit_timestamp").equals("on")) {
            job.warning("the recorded commit timestamps will be lost", "");
        }
        if (!kept && !server.rows("SELECT 1 FROM pg_subscription LIMIT 1").isEmpty()) {
            job.error(
                    loses + "the progress of the subscriptions", "Drop them, and create them again after the upgrade.");
        }
    }
}
