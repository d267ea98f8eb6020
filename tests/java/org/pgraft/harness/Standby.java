package org.pgraft.harness;

/** Turns the server of a node into a streaming standby of another node's server. */
public final class Standby {
    private Standby() {}

    /**
     * Replaces the databases of a node with a base backup of the primary, and waits until the standby is streaming. The
     * pgraft directory is kept, so the node remains the same member of the pgraft cluster.
     */
    public static void follow(TestNode standby, TestNode primary) throws InterruptedException {
        standby.stop("fast");
        NodeHost source = primary.host();
        standby.host().run("rm", "-rf", standby.data()).orFail("rm");
        standby.host()
                .run(
                        source.binaries() + "/pg_basebackup",
                        "-D",
                        standby.data(),
                        "--write-recovery-conf",
                        "--wal-method=stream",
                        "--checkpoint=fast",
                        "--no-sync",
                        "-d",
                        "user=postgres host=" + source.address() + " port=" + source.serverPort())
                .orFail("pg_basebackup");
        // the base backup contains the settings of the primary
        standby.set("hot_standby", "on");
        standby.startServer();
        awaitStreaming(standby);
    }

    /** Waits until a server streams from another one. The primary may not count it for commits yet. */
    public static void awaitStreaming(TestNode standby) throws InterruptedException {
        Await.until(
                standby + " is streaming",
                () -> standby.truth("SELECT count(*) = 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'"));
    }

    /** Waits until the standby has replayed everything that the primary has written so far. */
    public static void awaitReplay(TestNode standby, TestNode primary) throws Exception {
        String written = primary.text("SELECT pg_current_wal_lsn()");
        Await.until(
                standby + " has replayed " + written,
                () -> standby.truth("SELECT pg_last_wal_replay_lsn() >= ?::pg_lsn", written));
    }
}
