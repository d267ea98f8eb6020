package org.pgraft.scenarios;

import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/** Lets the primary run away from a standby that has just started with a new copy. */
public final class NewCopies {
    private NewCopies() {}

    /** How often a server has started with a new copy. */
    public static long count(TestNode node) {
        return node.logged("this server is a new copy of the primary");
    }

    /**
     * Stops the WAL receiver of a copy while its engine still starts. The server then seems to replay its own WAL.
     *
     * @return the process id
     */
    public static long hold(TestNode node, long copy) throws InterruptedException {
        Await.until(node + " starts with a new copy", () -> count(node) == copy);
        final String stop = "pid=$(pgrep -P $(head -n 1 \"$1/postmaster.pid\") -f 'walreceive[r]') && kill -STOP $pid"
                + " && echo $pid";
        return Await.value(
                "its WAL receiver is stopped",
                () -> Long.parseLong(node.host()
                        .run("sh", "-c", stop, "sh", node.data())
                        .text()
                        .strip()),
                pid -> true);
    }

    /** Completes a WAL file, and returns its name. */
    public static String writeFile(TestNode primary) throws Exception {
        primary.rows("SELECT pg_logical_emit_message(false, 'starts', 'a new file')");
        return primary.text("SELECT pg_walfile_name(pg_switch_wal())");
    }

    /** Writes WAL until {@code max_slot_wal_keep_size} makes the primary remove its present file, and the next one. */
    public static void removeWal(TestNode primary) throws Exception {
        writeFile(primary);
        final String needed = writeFile(primary);
        Await.until("the primary has removed " + needed, () -> {
            writeFile(primary);
            Await.until("the other standby has kept up", () -> primary.truth("""
                SELECT bool_or(flush_lsn = pg_current_wal_flush_lsn()) FROM pg_stat_replication
                 WHERE application_name ^@ 'pgraft_'\
                """));
            primary.rows("CHECKPOINT");
            return !has(primary, needed);
        });
    }

    /** Whether a server has a WAL file. */
    public static boolean has(TestNode node, String file) {
        return node.host().run("test", "-e", node.data() + "/pg_wal/" + file).status() == 0;
    }
}
