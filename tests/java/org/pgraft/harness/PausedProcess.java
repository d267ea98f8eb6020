package org.pgraft.harness;

/** An auxiliary process that was stopped with SIGSTOP while it waited, so that it holds no lock. */
public record PausedProcess(TestNode node, long pid) {
    /** Stops the replay of a standby. It still receives and confirms WAL. */
    public static PausedProcess startup(TestNode standby) throws InterruptedException {
        return stop(standby, "startup", "RecoveryWalStream");
    }

    /**
     * Orders a switchover, and returns when its successor has passed the check. The switchover then waits for its
     * checkpoint until the checkpointer continues.
     */
    public static PausedProcess switchover(TestNode primary) throws Exception {
        String begun = "another server is going to take over as the primary";
        long earlier = primary.logged(begun);
        // With many dirty buffers, a switchover writes no checkpoint.
        primary.rows("CHECKPOINT");
        PausedProcess checkpointer = stop(primary, "checkpointer", "CheckpointerMain");
        primary.rows("SELECT pgraft_switchover()");
        Await.until("the successor was checked", () -> primary.logged(begun) > earlier);
        return checkpointer;
    }

    private static PausedProcess stop(TestNode node, String type, String event) throws InterruptedException {
        return Await.value(
                "the " + type + " process of " + node + " waits",
                () -> {
                    long pid = node.number("SELECT pid FROM pg_stat_activity WHERE backend_type = ?", type);
                    node.signal(pid, "STOP");
                    if (event.equals(node.text("SELECT wait_event FROM pg_stat_activity WHERE pid = ?", pid))) {
                        return new PausedProcess(node, pid);
                    }
                    node.signal(pid, "CONT");
                    return null;
                },
                paused -> true);
    }

    public void resume() {
        node.signal(pid, "CONT");
    }
}
