package org.pgraft.database.switchover;

import java.util.Set;
import java.util.function.Supplier;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Rules;

/**
 * Lets the standbys that are needed after a planned stop of the primary show that their replay works. The primary
 * writes a record, and waits until they have replayed it. Without a new record, a standby of an idle primary would look
 * current although it hangs. In a shutdown of the primary, the check passes, because that cannot be refused.
 *
 * <p>Not thread-safe; the thread of the rounds of failover.
 */
public final class SuccessorCheck {
    private static final long NOT_WRITTEN = -1;

    private final Rules rules;
    private final Supplier<LeaderView> view;
    private final PostgresServer server;

    /** The end of the WAL before the new record. */
    private long written = NOT_WRITTEN;

    /** @param view the last answer of the leader */
    public SuccessorCheck(Rules rules, Supplier<LeaderView> view, PostgresServer server) {
        this.rules = rules;
        this.view = view;
        this.server = server;
    }

    /** The next check needs another record. */
    void forget() {
        written = NOT_WRITTEN;
    }

    /** Whether these standbys have replayed a record that was written since the first call. */
    boolean haveReplayed(Set<Integer> standbys) {
        if (standbys.isEmpty() || server.isStopping()) {
            return true;
        }
        if (written == NOT_WRITTEN) {
            written = server.writeRecord();
        }
        return standbys.stream()
                .map(view.get().servers()::get)
                .allMatch(known -> known != null && !known.diverged() && rules.mayStopFor(known.end(), written));
    }

    /** Whether one of these standbys is known to have a fault. A new leader knows none at first. */
    boolean hasFaulty(Set<Integer> standbys) {
        return !server.isStopping()
                && standbys.stream().map(view.get().servers()::get).anyMatch(known -> known != null && known.faulty());
    }
}
