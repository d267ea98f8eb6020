package org.pgraft.harness;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A commit that waits for standbys, usually for {@link PausedReceivers}. */
public final class WaitingCommit {
    private WaitingCommit() {}

    /**
     * Runs a statement in a session of its own, and returns when its commit waits for standbys.
     *
     * @return completes with the commit, or with an error if the session ends before
     */
    public static CompletableFuture<List<List<String>>> begin(TestNode primary, String statement)
            throws InterruptedException {
        CompletableFuture<List<List<String>>> commit = CompletableFuture.supplyAsync(() -> {
            try {
                return primary.rows(statement);
            } catch (SQLException e) {
                throw new IllegalStateException(e);
            }
        });
        await(primary);
        return commit;
    }

    /** Waits until the commit of a client waits for standbys. */
    public static void await(TestNode primary) throws InterruptedException {
        Await.until(
                "the commit waits for the standbys",
                () -> primary.truth(
                        "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND backend_type ="
                                + " 'client backend'"));
    }
}
