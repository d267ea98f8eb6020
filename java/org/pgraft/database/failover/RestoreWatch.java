package org.pgraft.database.failover;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.WalEnd;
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
public final class RestoreWatch {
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
    private final Consumer<FlushedWal> save;
    private FlushedWal known;
    private volatile Backup backup = Backup.UNKNOWN;

    /** Whether {@link #known} contains the position up to which the server must catch up. */
    private boolean catchingUp;

    /** The epoch of the last promotion that this engine has prepared; 0 for none. */
    private long preparedEpoch;

    private boolean warned;

    /**
     * @param data the data directory of the server
     * @param saved what this node knew before its start
     * @param save keeps what it knows for the next start, and does not block; see {@link FlushedWalFile}
     */
    public RestoreWatch(Path data, FlushedWal saved, Consumer<FlushedWal> save) {
        this.label = data.resolve("backup_label.old");
        this.known = saved;
        this.save = save;
    }

    /** What this node knows about all servers. */
    FlushedWal known() {
        return known;
    }

    /** Returns the report of this server, marked if it is outdated. */
    ServerReport check(ServerReport own, FailoverState state) {
        final boolean knowsEnd = (own.ready() && own.promised() > 0) || own.knowsEndWithoutReplay();
        if (backup == Backup.UNKNOWN && (own.role() == Role.PRIMARY || knowsEnd)) {
            backup = Files.exists(label) ? Backup.YES : Backup.NO;
        }
        final ServerReport checked = known.check(own, state, rules);
        if (!catchingUp && !warned && hasLostWal(own, state)) {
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
        final boolean counts = own.role() == Role.STANDBY || own.knowsEndWithoutReplay();
        return isFromBackup() && counts && state.epoch() != 0 ? own.asOutdated() : checked;
    }

    /**
     * Whether the server has less WAL than it had. Standbys can report the new timeline before this server reports its
     * promotion; on a busy machine, even before it reports the beginning.
     */
    boolean hasLostWal(ServerReport own, FailoverState state) {
        final boolean promoting =
                state.epoch() != 0 && (own.promoting() == state.epoch() || preparedEpoch == state.epoch());
        return own.promotable() && !promoting && known.check(own, state, rules).outdated();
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
        save.accept(known);
        return correction;
    }

    /**
     * Called before a promotion, which must wait until this returns true. Otherwise the primary would be outdated after
     * a crash.
     */
    boolean preparePromotion(long epoch) {
        preparedEpoch = epoch;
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
}
