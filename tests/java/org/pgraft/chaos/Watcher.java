package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** Watches the keys of a round on one node. After an error it continues with the next revision. */
final class Watcher implements Runnable {
    private final TestNode node;
    private final String prefix;
    private final List<Change> changes = new ArrayList<>();
    private final History history;
    private volatile long position;
    private volatile boolean stopped;

    /**
     * A change of one key.
     *
     * @param value null if the key was deleted
     */
    record Change(long revision, String key, String value) {}

    /** @param revision the watch starts after this revision */
    Watcher(TestNode node, String prefix, long revision, History history) {
        this.node = node;
        this.prefix = prefix;
        this.position = revision;
        this.history = history;
    }

    TestNode node() {
        return node;
    }

    /** The last revision of which all changes were received. */
    long position() {
        return position;
    }

    void stop() {
        stopped = true;
    }

    /** Must be called after the thread has ended. */
    List<Change> changes() {
        return List.copyOf(changes);
    }

    @Override
    public void run() {
        while (!stopped) {
            try (Session session = Client.open(node)) {
                while (!stopped) {
                    read(session);
                }
            } catch (SQLException e) {
                if ("PGR02".equals(e.getSQLState())) {
                    history.addUnexpectedError("watcher of " + node + ": " + Errors.describe(e));
                }
                pause();
            }
        }
    }

    private void read(Session session) throws SQLException {
        long last = position;
        for (List<String> row : session.rows(
                "SELECT revision, event, key, value FROM pgraft_kv_watch(?, ?, '1 s')", prefix, position + 1)) {
            last = Long.parseLong(row.get(0));
            if (!row.get(1).equals("progress")) {
                changes.add(new Change(last, row.get(2), row.get(3)));
            }
        }
        position = last;
    }

    private void pause() {
        try {
            Thread.sleep(100);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            stopped = true;
        }
    }
}
