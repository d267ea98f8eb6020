package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.pgraft.shared.os.DirectorySync;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes votes durable before they count. Term and vote must be persistent before a server responds to a vote request
 * (Raft paper, figure 2: currentTerm and votedFor). Otherwise a node could vote twice in one term after a power
 * failure.
 *
 * <p>Works around Ratis 3.3.1: it renames {@code raft-meta} without an fsync of the directory, and replaces the file by
 * an empty one if a write fails. Observed with {@code RaftStorageMetadataFileImpl}, and in {@code DiskFailureTest}.
 * Remove this class when Ratis syncs the directory before it responds, and keeps the old file after a failed write.
 *
 * <p>This class syncs the directory before the response to a vote request is sent, and before a candidate that voted
 * for itself acts as the leader. If the sync fails, the caller receives an error instead of a vote.
 * {@link LastGoodCopy} keeps a copy of the file for {@code GroupFiles}. A term that was only in a lost file is
 * harmless, because no vote of this node in that term has counted.
 *
 * <p>Threads: {@link #beforeResponse} runs on the threads of the peer port, {@link #beforeActingAsLeader} on the
 * threads of Ratis. The monitor is held while the copy is written.
 */
public final class DurableVotes {
    private static final Logger LOG = LoggerFactory.getLogger(DurableVotes.class);

    private final DirectorySync sync;
    private final LongConsumer fsynced;
    private final Consumer<Throwable> failed;
    private final AtomicReference<Path> metadataDirectory = new AtomicReference<>();

    /** The file that {@link #storedTerm} has read. Ratis never changes a file, but replaces it. */
    private Object readFile;

    private FileTime readFileTime;
    private long readTerm;

    /**
     * @param fsynced receives the duration of an fsync for a vote, in nanoseconds
     * @param failed receives the reason if a vote cannot be made durable; the node must then stop participating
     */
    public DurableVotes(DirectorySync sync, LongConsumer fsynced, Consumer<Throwable> failed) {
        this.sync = sync;
        this.fsynced = fsynced;
        this.failed = failed;
    }

    /**
     * Sets the directory that contains {@code raft-meta}, and creates the copy. Called when the storage of the group is
     * open.
     *
     * @throws IOException if the copy cannot be written
     */
    public synchronized void watch(Path directory) throws IOException {
        saveCopy(directory);
        metadataDirectory.set(directory);
    }

    /** The term on disk, 0 if no group is open. Reads the file only if it was replaced. Called by one thread. */
    long storedTerm() throws IOException {
        final Path directory = metadataDirectory.get();
        if (directory == null) {
            return 0;
        }
        final BasicFileAttributes file = Files.readAttributes(VoteFile.in(directory), BasicFileAttributes.class);
        if (!file.fileKey().equals(readFile) || !file.lastModifiedTime().equals(readFileTime)) {
            readTerm = VoteFile.read(directory).term();
            readFile = file.fileKey();
            readFileTime = file.lastModifiedTime();
        }
        return readTerm;
    }

    /**
     * Makes this node's vote for itself durable.
     *
     * @throws IOException if the vote may not be durable; the node must not become the leader
     */
    public void beforeActingAsLeader() throws IOException {
        final Path directory = metadataDirectory.get();
        if (directory != null) {
            makeDurable(directory);
        }
    }

    /** Synchronized, because the copy is replaced. */
    private synchronized void makeDurable(Path directory) throws IOException {
        if (!saveCopy(directory)) {
            syncTimed(directory);
        }
    }

    /** Returns whether the directory was synced. */
    private boolean saveCopy(Path directory) throws IOException {
        // VoteFile.read() fails for an empty file, so it never replaces the copy.
        return Files.exists(VoteFile.in(directory))
                && LastGoodCopy.save(VoteFile.read(directory).file(), this::syncTimed);
    }

    private void syncTimed(Path directory) throws IOException {
        final long begin = System.nanoTime();
        sync.sync(directory);
        fsynced.accept(System.nanoTime() - begin);
    }

    /**
     * Makes the vote durable that Ratis has given in response to a request.
     *
     * @throws IOException if the vote may not be durable; the response must not be sent
     */
    public void beforeResponse(RequestVoteRequestProto request) throws IOException {
        // A pre-vote promises nothing, so it need not wait for the disk.
        if (request.getPreVote()) {
            return;
        }
        try {
            beforeActingAsLeader();
        } catch (IOException e) {
            LOG.error("could not make a vote durable; rejecting the vote request", e);
            failed.accept(e);
            throw e;
        }
    }
}
