package org.pgraft.database.cutover;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.upgrade.DebianStart;

/** What {@link CutoverService} needs from the machine. One thread calls the methods. */
public interface CutoverWork {
    /** The major release of PostgreSQL that the server runs. */
    int release();

    /** Whether the server has given up linking its tables. */
    boolean cannotLink();

    /** Interrupts the last task, and begins another one. Its result also reports a failure. */
    CompletableFuture<Result> begin(Task task, FailoverState state, ServerReport own);

    /** Looks for base backups if it is time. Called in each round. */
    void watchBackups(ServerReport own, FailoverState state, long nowNanos);

    /** Empty unless Debian knows the server by an outdated release. Called only if there has been a cutover. */
    Optional<DebianStart> misnamed();
}
