package org.pgraft.failover.service;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.common.EngineThreads;
import org.pgraft.disk.DurableFile;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.FlushedWal;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.Rules;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.WalEnd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether the files of this server went back in time, and remembers how much WAL all servers have flushed.
 *
 * <p>The server is outdated if it has less WAL than {@link FlushedWal} requires, or if it has started from a base
 * backup. In both cases, it can have confirmed more WAL than any member has recorded. So it stays outdated until it has
 * reached a position that a primary reported after the restore.
 *
 * <p>PostgreSQL leaves the file {@code backup_label.old} after a start from a base backup. This class deletes the file
 * when the server has caught up.
 *
 * <p>Threads: that of {@link FailoverService}, which never waits for a disk. Another thread deletes the file.
 */
public final class RestoreWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RestoreWatch.class);

    /** Whether the server has started from a base backup, and has not caught up since. */
    private enum Backup {
        /** Recovery may not have renamed the backup label yet. */
        UNKNOWN,
        YES,
        /** The server has caught up, and the file is being deleted. */
        FORGETTING,
        NO
    }

    private final Rules rules = new Rules();
    private final Path label;
    private final FlushedWalFile file;
    private FlushedWal known;
    private volatile Backup backup = Backup.UNKNOWN;

    /** Whether {@link #known} contains the position up to which the server must catch up. */
    private boolean catchingUp;

    private boolean warned;

    /**
     * @param data the data directory of the server
     * @param directory the pgraft directory
     * @throws IOException if the pgraft directory cannot be read
     */
    public RestoreWatch(Path data, Path directory) throws IOException {
        label = data.resolve("backup_label.old");
        file = new FlushedWalFile(directory);
        known = file.read();
    }

    /** What this node knows about all servers. */
    FlushedWal known() {
        return known;
    }

    /** Returns the report of this server, marked if it is outdated. */
    ServerReport check(ServerReport own, FailoverState state) {
        if (backup == Backup.UNKNOWN && (own.role() == Role.PRIMARY || (own.ready() && own.promised() > 0))) {
            backup = Files.exists(label) ? Backup.YES : Backup.NO;
        }
        final ServerReport checked = known.check(own, state, rules);
        if (checked.outdated() && own.promotable() && !catchingUp && !warned) {
            warned = true;
            final WalEnd required = known.required(own.node(), state);
            LOG.warn(
                    "the files of this server are older than the WAL that it had confirmed: they end at {} on timeline"
                            + " {}, before {} on timeline {}. It takes no part in elections until it has caught up with"
                            + " a primary.",
                    WalEnd.lsn(own.flushedEnd().position()),
                    own.flushedEnd().epoch(),
                    WalEnd.lsn(required.position()),
                    required.epoch());
        }
        return isFromBackup() && own.role() == Role.STANDBY && state.epoch() != 0 ? own.asOutdated() : checked;
    }

    /**
     * Learns from the report of this server and from the answer of the leader.
     *
     * @param own the result of {@link #check}
     * @param state at least as new as the answer
     * @return a change that must be recorded before this server follows the primary; see {@link FlushedWal#correct}
     */
    Optional<FailoverState> learn(ServerReport own, FailoverState state, LeaderView seen) {
        known = known.with(own, state).withAcknowledged(own, state);
        // The others can have reported later values during the replay. Those would hide a loss, so also check this
        // server's WAL alone.
        final Optional<FailoverState> correction =
                known.correct(state).or(() -> FlushedWal.NONE.with(own, state).correct(state));
        if (correction.isEmpty()) {
            // Only without a correction, because later values would hide its reason.
            known = known.with(seen.flushed());
        }
        // The primary may not admit clients yet, because it waits for this server.
        final boolean follows = own.upstream().receiving()
                && own.promised() == state.epoch()
                && seen.servers().containsKey(state.primary());
        if (own.outdated() && !catchingUp && follows) {
            final WalEnd primary = seen.flushed().of(state.primary());
            catchingUp = primary.epoch() == state.epoch();
            known = catchingUp ? known.with(own.node(), primary) : known;
        }
        final boolean caughtUp = catchingUp && rules.mayReport(own.flushedEnd(), known.required(own.node(), state));
        // Before the first primary, no server has confirmed anything.
        if (caughtUp || state.epoch() == 0 || own.role() == Role.PRIMARY) {
            forgetBackup();
        }
        file.write(known);
        return correction;
    }

    /**
     * Called before a promotion, which must wait until this returns true. Otherwise the primary would be outdated after
     * a crash.
     */
    boolean preparePromotion() {
        forgetBackup();
        return backup == Backup.NO;
    }

    private boolean isFromBackup() {
        return backup == Backup.YES || backup == Backup.FORGETTING;
    }

    private void forgetBackup() {
        if (backup == Backup.YES) {
            backup = Backup.FORGETTING;
            EngineThreads.blocking("pgraft-backup-label").execute(this::deleteLabel);
        }
    }

    private void deleteLabel() {
        try {
            Files.deleteIfExists(label);
            DurableFile.sync(label.getParent());
        } catch (IOException e) {
            // If the file remains, the server only has to catch up again after its next start.
            LOG.warn("could not remove file \"{}\": {}", label, e.toString());
        }
        backup = Backup.NO;
    }

    @Override
    public void close() {
        file.close();
    }
}
