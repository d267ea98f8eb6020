package org.pgraft.faults;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.TestNode;

/**
 * Simulates power failures and disk errors. In a power failure, all data that was not synced is lost. SIGKILL alone
 * does not reveal a missing fsync, because the kernel keeps the written data. The library in tests/faults/disk is
 * preloaded into the server and keeps a copy of the synced data.
 */
public final class FaultyDisk {
    // Replaces the directories by the synced data, and prints how many files have changed.
    private static final String RESTORE = """
        set -e -o pipefail
        umask 077
        root=$1
        cd "$2"
        find tree* -lname 'link:*' -printf '%p %l\\n' -delete >links
        find tree* -type l -printf '%l %T@ %p\\n' | sort -k 1,1 -k 2,2rn | while read -r file time name; do
          if [ "$file" = "$last" ] && [ ! -e "$file.linked" ]; then rm "$name"; fi
          last=$file
        done
        # files that were never synced are empty
        find tree* -xtype l -printf '%l\\0' | xargs -0r touch
        for tree in tree*; do
          # PostgreSQL finds its old shared memory by the inode of the directory
          dir=$root${tree#tree}
          mkdir "$dir.lost"
          find "$dir" -mindepth 1 -maxdepth 1 -exec mv -t "$dir.lost" {} +
          cp -rL --preserve=links "$tree/." "$dir"
          diff -rq --no-dereference "$dir.lost" "$dir" || [ $? = 1 ]
          rm -rf "$dir.lost"
        done | wc -l
        while read -r name target; do ln -s "${target#link:}" "$root${name#tree}"; done <links
        rm -rf files links tree*
        """;

    private static final String LIBRARY = "disk.so";

    /** Less than a log entry in most tests. */
    private static final int SPACE_LEFT = 100;

    private final TestNode node;
    private final String root;
    private final String directory;

    /** @param root the directory that is on the disk; pgraft's directory next to it is included */
    private FaultyDisk(TestNode node, String root) {
        node.expectFailure();
        this.node = node;
        this.root = root;
        this.directory = node.host().directory() + "/disk";
    }

    /** Installs the disk in a node that has not been started yet. */
    public static FaultyDisk install(TestNode node) throws IOException {
        return install(node, Build.plain());
    }

    /** As above, with the library of another build. */
    public static FaultyDisk install(TestNode node, Build build) throws IOException {
        FaultyDisk disk = new FaultyDisk(node, node.engineData());
        disk.preload(build);
        disk.keepSynced();
        return disk;
    }

    /**
     * Prepares a node for {@link #fillAll}, {@link #stall} and {@link #loseUnsynced}, which affect PostgreSQL and
     * pgraft. It must not have been started yet.
     */
    public static void installForServer(TestNode node) throws IOException {
        of(node).preload(Build.plain());
    }

    /** The disk of a node that was prepared with {@link #installForServer}. */
    public static FaultyDisk of(TestNode node) {
        return new FaultyDisk(node, node.data());
    }

    private void preload(Build build) throws IOException {
        node.compile(build.disk().toString(), LIBRARY, "-shared", "-fPIC", "-ldl");
        newBootId();
        node.setEnvironment(environment());
    }

    private List<String> environment() {
        return List.of(
                "LD_PRELOAD=" + node.host().directory() + "/" + LIBRARY,
                "POWERCUT_DIR=" + root,
                "POWERCUT_DISK=" + directory,
                "POWERCUT_BOOT_ID=" + bootId(),
                "POWERCUT_FAULT=" + fault());
    }

    /** Simulates a full disk for PostgreSQL and pgraft. */
    public void fillAll() {
        inject("ENOSPC wtcr " + SPACE_LEFT + " " + node.data());
    }

    /** Lets PostgreSQL and pgraft wait in each fsync. */
    public void stall() {
        inject("STALL s 0 " + node.data());
    }

    /** Lets system calls wait until the fault ends or is replaced. The parameters are those of {@link #fail}. */
    public void stall(String calls, String part) {
        inject("STALL " + calls + " 0 " + part);
    }

    /** As {@link #stall}, for some time. It is one command, because the start of another would prolong the fault. */
    public void stallFor(Duration length) {
        node.host()
                .run("sh", "-ec", """
                    echo "STALL s 0 $2" > "$1.new"
                    mv "$1.new" "$1"
                    sleep "$3"
                    rm "$1"
                    """, "sh", fault(), node.data(), Double.toString(length.toMillis() / 1e3))
                .orFail("stalling the disk");
    }

    /** Lets each fsync of PostgreSQL and pgraft take this long, as on a cloud disk without credits. */
    public void slowDown(Duration fsync) {
        inject("SLOW s " + fsync.toMillis() + " " + node.data());
    }

    /** Lets only PostgreSQL wait, in each fsync of its WAL. */
    public void stallWal() {
        inject("STALL s 0 /pg_wal/");
    }

    /** Simulates a file system that Linux has made read-only after an error, for PostgreSQL's data without its WAL. */
    public void makeReadOnly() {
        inject("EROFS o 0 " + node.data() + "/global/");
    }

    /** Simulates a full disk. The write that reaches the limit is cut short. */
    public void fill() {
        inject("ENOSPC wtcr " + SPACE_LEFT + " /");
    }

    /**
     * Lets system calls fail with EIO.
     *
     * @param calls the calls, as letters documented in tests/faults/disk/fault.c
     * @param part only files whose path contains this text
     */
    public void fail(String calls, String part) {
        inject("EIO " + calls + " 0 " + part);
    }

    /**
     * Kills the worker before a system call that syncs, creates or renames a file, after the given number of such
     * calls.
     */
    public void killAfter(int steps) {
        inject("KILL scr " + steps + " /");
    }

    private void inject(String line) {
        node.host().run("rm", "-f", fault() + ".hits").orFail("rm");
        node.write(fault() + ".new", line + "\n");
        node.host().run("mv", fault() + ".new", fault()).orFail("mv");
    }

    /** Ends the fault. */
    public void repair() {
        node.host().run("rm", "-f", fault()).orFail("rm");
    }

    /** Number of calls that failed since the last fault was injected. */
    public int failedCalls() {
        return affectedCalls().size();
    }

    /** The calls that failed or waited since the last fault was injected: a letter for the call, and the path. */
    public List<String> affectedCalls() {
        return node.host()
                .run("sh", "-c", "cat " + fault() + ".hits 2>/dev/null || true")
                .text()
                .lines()
                .toList();
    }

    /** Simulates a power failure: kills the server and discards all data that was not synced. */
    public void cutPower() throws Exception {
        long worker = node.worker();
        node.kill();
        Await.until(
                "the worker of " + node + " has exited",
                () -> node.host().run("kill", "-0", Long.toString(worker)).status() != 0);
        loseUnsynced();
        keepSynced();
    }

    /**
     * Starts to keep a copy of the data that the server syncs, for {@link #loseUnsynced}. The server may be running.
     * Everything that it has written before counts as synced.
     */
    public void keepSynced() {
        List<String> command = new ArrayList<>(List.of("env"));
        command.addAll(environment());
        command.addAll(List.of("POWERCUT_KEEP_ALL=1", "true"));
        node.host()
                .run("mkdir", "-p", directory + "/tree", directory + "/files")
                .orFail("mkdir");
        node.host().run(command.toArray(String[]::new)).orFail("copying the synced data");
    }

    /**
     * Discards all data that was not synced since {@link #keepSynced}, and ends keeping copies. All processes of the
     * server must have been killed.
     *
     * @return number of files that have lost data
     */
    public int loseUnsynced() {
        String lost = node.host()
                .run("bash", "-c", RESTORE, "bash", root, directory)
                .orFail("restoring the disk")
                .text()
                .strip();
        newBootId();
        return Integer.parseInt(lost);
    }

    /** After a power failure, the machine has a new boot id. */
    private void newBootId() {
        node.write(bootId(), UUID.randomUUID() + "\n");
    }

    private String fault() {
        return node.host().directory() + "/fault";
    }

    private String bootId() {
        return node.host().directory() + "/boot_id";
    }
}
