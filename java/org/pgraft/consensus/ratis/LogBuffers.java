package org.pgraft.consensus.ratis;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Pointer;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Releases the memory of two buffers of the log, once.
 *
 * <p>Works around Ratis 3.3.1: its write buffer has room for the largest entry, and another buffer has the zeros for
 * new segments. Java writes to all of their 3 MB when it creates them, but small entries need only a few pages. Remove
 * this class when Ratis allocates them on demand.
 *
 * <p>Threads: only the log's writer thread, which is also the only one that uses the write buffer.
 */
final class LogBuffers {
    private static final int MADV_DONTNEED = 4;

    static {
        Native.register(LogBuffers.class, NativeLibrary.getProcess());
    }

    private final Supplier<Optional<RaftLog>> log;
    private boolean released;

    /** @param log empty until the log is open */
    LogBuffers(Supplier<Optional<RaftLog>> log) {
        this.log = log;
    }

    private static native int madvise(long address, long length, int advice);

    private static native int getpagesize();

    /** The entries that wait for the flush are before the position of the write buffer, so they stay. */
    void beforeFlush() {
        if (!released) {
            log.get().ifPresent(open -> {
                release(RatisInternals.writeBuffer(open));
                release(RatisInternals.zeros());
                released = true;
            });
        }
    }

    /**
     * Returns the whole pages between the position and the limit of a direct buffer to the kernel. They then contain
     * zeros, and need no memory until they are written. After a failure, they only stay in memory.
     */
    static void release(ByteBuffer buffer) {
        final long page = getpagesize();
        final long address = Pointer.nativeValue(Native.getDirectBufferPointer(buffer));
        final long begin = (address + buffer.position() + page - 1) / page * page;
        final long end = (address + buffer.limit()) / page * page;
        if (begin < end) {
            madvise(begin, end - begin, MADV_DONTNEED);
        }
    }
}
