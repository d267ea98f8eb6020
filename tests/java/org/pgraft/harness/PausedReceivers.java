package org.pgraft.harness;

import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The WAL receivers of standbys, stopped with SIGSTOP: the standbys confirm no commits, but their engines continue.
 * {@link FailoverCluster#repair} continues them as well.
 */
public final class PausedReceivers {
    private final Map<TestNode, Long> receivers = new HashMap<>();

    private PausedReceivers() {}

    /** Stops the WAL receivers of all standbys. */
    public static PausedReceivers of(FailoverCluster cluster) throws InterruptedException {
        return of(cluster.standbys());
    }

    /** Stops the WAL receivers of these standbys. */
    public static PausedReceivers of(List<TestNode> standbys) throws InterruptedException {
        PausedReceivers paused = new PausedReceivers();
        for (TestNode standby : standbys) {
            paused.receivers.put(
                    standby,
                    Await.value(standby + " has a WAL receiver that waits", () -> pause(standby), pid -> true));
        }
        return paused;
    }

    /** Only a receiver that was stopped while it waited ends without reading again. Returns null if it was busy. */
    private static Long pause(TestNode standby) throws SQLException {
        long receiver = standby.number("SELECT max(pid) FROM pg_stat_wal_receiver");
        standby.signal(receiver, "STOP");
        if (standby.truth(
                "SELECT wait_event IS NOT DISTINCT FROM 'WalReceiverMain' FROM pg_stat_activity WHERE pid = ?",
                receiver)) {
            return receiver;
        }
        standby.signal(receiver, "CONT");
        return null;
    }

    /** Continues the WAL receivers. */
    public void resume() {
        signal("CONT");
    }

    /** Ends the WAL receivers. They do not read what the kernel has received meanwhile. */
    public void end() {
        signal("TERM");
        signal("CONT");
    }

    private void signal(String name) {
        receivers.forEach((standby, receiver) -> standby.signal(receiver, name));
    }
}
