package org.pgraft.database.cutover;

import java.util.concurrent.CompletableFuture;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.health.Condition;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;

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

    /** Finds out how the operating system starts the server. Called only if there has been a cutover. */
    void inspectInstallation();

    /** Adds a warning if the operating system knows the server by an outdated name. */
    Condition explain(Condition condition, boolean standbyKept);

    /** Whether the name of the server on Debian has an outdated release. */
    boolean isMisnamed();
}
