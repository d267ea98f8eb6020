package org.pgraft.database.failover;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.zip.CRC32C;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.os.DurableFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps {@link FlushedWal} in the pgraft directory. The file is overwritten in place and never synced, so commits wait
 * for nothing. After a power failure, it can be old, missing or incomplete. That is safe: the node then has lower
 * bounds, or none.
 *
 * <p>Threads: one thread calls the methods. A second thread writes, because a disk can hang. It ends when it is idle.
 */
public final class FlushedWalFile implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FlushedWalFile.class);
    private static final long IDLE_SECONDS = 10;

    private final Path file;
    private final ExecutorService writer = new ThreadPoolExecutor(
            0,
            1,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            task -> EngineThreads.daemon("pgraft-flushed-wal", task),
            new ThreadPoolExecutor.DiscardPolicy());

    /** The next value to write; null if there is none. */
    private final AtomicReference<FlushedWal> pending = new AtomicReference<>();

    private FlushedWal last = FlushedWal.NONE;
    private volatile boolean failed;

    /** @param directory the pgraft directory */
    public FlushedWalFile(Path directory) {
        file = in(directory);
    }

    /** The file in a pgraft directory. */
    public static Path in(Path directory) {
        return directory.resolve("flushed_wal");
    }

    /** Returns the content, or {@link FlushedWal#NONE} if there is none that is valid. */
    public FlushedWal read() throws IOException {
        if (!Files.exists(file)) {
            return FlushedWal.NONE;
        }
        try {
            final WireReader in = new WireReader(ByteBuffer.wrap(Files.readAllBytes(file)), "flushed WAL");
            final ByteBuffer content = in.bytes();
            if (in.i32() == checksum(content)) {
                return FlushedWal.decode(content);
            }
            LOG.info("ignoring file \"{}\": invalid checksum", file);
        } catch (PgraftException e) {
            LOG.info("ignoring file \"{}\": {}", file, e.getMessage());
        }
        return FlushedWal.NONE;
    }

    /** Writes a value soon, if it has changed. Does not block. */
    public void write(FlushedWal value) {
        if (!value.equals(last) && pending.getAndSet(value) == null) {
            writer.execute(() -> writeNow(pending.getAndSet(null)));
        }
        last = value;
    }

    private void writeNow(FlushedWal value) {
        final ByteBuffer content = value.encode();
        final int checksum = checksum(content);
        try (FileChannel out = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            DurableFile.writeAll(
                    out, new WireWriter().bytes(content).i32(checksum).done());
            failed = false;
        } catch (IOException e) {
            if (!failed) {
                LOG.warn("could not write file \"{}\": {}", file, e.toString());
            }
            failed = true;
        }
    }

    private static int checksum(ByteBuffer content) {
        final CRC32C checksum = new CRC32C();
        checksum.update(content.duplicate());
        return (int) checksum.getValue();
    }

    /** A write that has been requested still takes place. */
    @Override
    public void close() {
        writer.shutdown();
    }
}
