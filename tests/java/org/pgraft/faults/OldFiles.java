package org.pgraft.faults;

import java.nio.ByteBuffer;
import java.util.Base64;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;
import org.pgraft.node.protocol.WireReader;

/** A copy of the files of a server. It can be put back later, so that the server goes back in time. */
public final class OldFiles {
    private static final String FLUSHED_WAL = "/flushed_wal";

    private final TestNode node;
    private final String copy;

    private OldFiles(TestNode node) {
        this.node = node;
        copy = node.data() + ".copy-" + System.nanoTime();
        run("mkdir", copy);
    }

    /** Takes a base backup of a running server. */
    public static OldFiles baseBackup(TestNode node) {
        OldFiles files = new OldFiles(node);
        files.run(
                node.host().binaries() + "/pg_basebackup",
                "--host=" + node.host().address(),
                "--port=" + node.host().serverPort(),
                "--username=postgres",
                "--checkpoint=fast",
                "--no-sync",
                "--pgdata=" + files.copy + "/data");
        return files;
    }

    /** Copies the data directory at one moment, as a snapshot of its volume does. */
    public static OldFiles snapshotOfData(TestNode node) {
        return snapshot(node, "cp -a \"$1\" \"$3/data\"");
    }

    /** As {@link #snapshotOfData}, together with the pgraft directory. */
    public static OldFiles snapshotOfMachine(TestNode node) {
        return snapshot(node, "cp -a \"$1\" \"$3/data\" && cp -a \"$2\" \"$3/pgraft\"");
    }

    /** The server is paused meanwhile, so another one can take over. */
    private static OldFiles snapshot(TestNode node, String script) {
        OldFiles files = new OldFiles(node);
        node.signalAll("STOP");
        try {
            files.script(script);
        } finally {
            node.signalAll("CONT");
        }
        return files;
    }

    /** Puts all copied directories back. The server must be stopped. */
    public void restore() {
        script("[ ! -d \"$3/pgraft\" ] || { rm -r \"$2\" && mv \"$3/pgraft\" \"$2\"; }");
        restoreData();
    }

    /** Puts only the data directory back, and deletes the copy. */
    public void restoreData() {
        script("rm -r \"$1\" && mv \"$3/data\" \"$1\" && rm -rf \"$1/postmaster.pid\" \"$3\"");
    }

    /**
     * As {@link #restoreData}. The member also forgets how much WAL the servers have flushed since, but not its votes.
     */
    public void restoreDataAndFlushedWal() {
        run("mv", copy + "/pgraft" + FLUSHED_WAL, node.engineData() + FLUSHED_WAL);
        restoreData();
    }

    /** Waits until the pgraft directory of a server shows that it has all WAL that the primary has flushed by now. */
    public static void awaitRecorded(TestNode server, TestNode primary) throws Exception {
        awaitRecordedBy(server, server, primary);
    }

    /** As {@link #awaitRecorded}, in the directory of any member. Another member learns it up to a second later. */
    public static void awaitRecordedBy(TestNode member, TestNode server, TestNode primary) throws Exception {
        long position = primary.number("SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint");
        Await.until(member + " has recorded the WAL of " + server, () -> {
            String file = member.host()
                    .run("base64", member.engineData() + FLUSHED_WAL)
                    .orFail("base64")
                    .text();
            WireReader in =
                    new WireReader(ByteBuffer.wrap(Base64.getMimeDecoder().decode(file)), "file");
            return FlushedWal.decode(in.bytes()).of(server.id()).position() >= position;
        });
    }

    private void script(String script) {
        run("sh", "-c", script, "sh", node.data(), node.engineData(), copy);
    }

    private void run(String... command) {
        node.host().run(command).orFail(String.join(" ", command));
    }
}
