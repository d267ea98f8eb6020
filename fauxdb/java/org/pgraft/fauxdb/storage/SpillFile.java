package org.pgraft.fauxdb.storage;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.atomic.AtomicLong;
import org.pgraft.fauxdb.bson.Code;

/** Documents in a temporary file that has no name, so that it disappears with the process. Not thread-safe. */
public final class SpillFile implements AutoCloseable {
    private static final long MAX_TOTAL_BYTES = 1L << 30;
    private static final AtomicLong TOTAL_BYTES = new AtomicLong();

    private static final Cleaner CLEANER = Cleaner.create();

    /** Also runs if a failed command has not closed the file. Its bytes would otherwise count forever. */
    private record Release(FileChannel channel, AtomicLong bytes) implements Runnable {
        @Override
        public void run() {
            TOTAL_BYTES.addAndGet(-bytes.get());
            try {
                channel.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private final FileChannel channel;
    private final Cleaner.Cleanable release;
    private final AtomicLong bytes = new AtomicLong();
    private long position;

    public SpillFile() {
        try {
            channel = FileChannel.open(
                    Files.createTempFile("fauxdb", ".bson"),
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE,
                    StandardOpenOption.DELETE_ON_CLOSE);
            release = CLEANER.register(this, new Release(channel, bytes));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void add(byte[] document) {
        bytes.addAndGet(document.length);
        if (TOTAL_BYTES.addAndGet(document.length) > MAX_TOTAL_BYTES) {
            throw Code.QueryPlanKilled.error("temporary files exceed " + MAX_TOTAL_BYTES
                    + " bytes in total; close unused cursors, or process fewer documents in one command");
        }
        try {
            for (ByteBuffer buffer = ByteBuffer.wrap(document); buffer.hasRemaining(); ) {
                channel.write(buffer);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The length of the next document to read; 0 at the end. */
    public int nextLength() {
        return position == bytes.get() ? 0 : read(4).getInt(0);
    }

    public byte[] next() {
        byte[] document = read(nextLength()).array();
        position += document.length;
        return document;
    }

    private ByteBuffer read(int length) {
        ByteBuffer buffer = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        try {
            while (buffer.hasRemaining()) {
                if (channel.read(buffer, position + buffer.position()) < 0) {
                    throw new IOException("temporary file is truncated");
                }
            }
            return buffer;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        release.clean();
    }
}
