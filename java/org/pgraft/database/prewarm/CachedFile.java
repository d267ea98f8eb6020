package org.pgraft.database.prewarm;

import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.BitSet;

/** A file, and which of its blocks the operating system has in its cache. Not thread-safe; the methods block. */
final class CachedFile implements AutoCloseable {
    private static final int O_CLOEXEC = 0x80000;
    private static final int SEEK_END = 2;
    private static final int PROT_NONE = 0;
    private static final int MAP_SHARED = 1;
    private static final int FADV_RANDOM = 1;
    private static final int ENOENT = 2;

    /** Java has neither mincore(2) nor posix_fadvise(2). */
    private static final class Libc {
        static {
            Native.register(Libc.class, NativeLibrary.getProcess());
        }

        static native int open(String path, int flags);

        static native int close(int file);

        static native long lseek(int file, long offset, int whence);

        static native long pread(int file, Pointer buffer, long count, long offset);

        static native int posix_fadvise(int file, long offset, long length, int advice);

        static native long mmap(long address, long length, int protection, int flags, int file, long offset);

        static native int munmap(long address, long length);

        static native int mincore(long address, long length, byte[] pages);

        static native int getpagesize();
    }

    private final Path path;
    private final int file;
    private final int blockBytes;

    /** @throws NoSuchFileException if the table is unlogged, or was dropped, or replay has not created it yet */
    CachedFile(Path path, int blockBytes) throws IOException {
        this.path = path;
        this.blockBytes = blockBytes;
        this.file = (int) check(Libc.open(path.toString(), O_CLOEXEC));
        // Otherwise the kernel would also load the blocks that follow.
        Libc.posix_fadvise(file, 0, 0, FADV_RANDOM);
    }

    private long check(long result) throws IOException {
        if (result != -1) {
            return result;
        }
        final int error = Native.getLastError();
        throw error == ENOENT
                ? new NoSuchFileException(path.toString())
                : new IOException("could not read " + path + ": error " + error);
    }

    /** Removes the blocks that are in the cache, or after the end of the file. Reads none of them. */
    void keepMissing(BitSet blocks) throws IOException {
        final int count = (int) Math.min(blocks.length(), check(Libc.lseek(file, 0, SEEK_END)) / blockBytes);
        blocks.clear(count, blocks.length());
        if (count == 0) {
            return;
        }
        final long length = (long) count * blockBytes;
        final int pageBytes = Libc.getpagesize();
        final byte[] pages = new byte[(int) (length / pageBytes + 1)];
        final long address = check(Libc.mmap(0, length, PROT_NONE, MAP_SHARED, file, 0));
        try {
            check(Libc.mincore(address, length, pages));
        } finally {
            Libc.munmap(address, length);
        }
        for (int block = blocks.nextSetBit(0); block >= 0; block = blocks.nextSetBit(block + 1)) {
            if ((pages[(int) ((long) block * blockBytes / pageBytes)] & 1) != 0) {
                blocks.clear(block);
            }
        }
    }

    /** Loads consecutive blocks into the cache, and waits for them. */
    void load(int first, int count) throws IOException {
        try (Memory buffer = new Memory((long) count * blockBytes)) {
            check(Libc.pread(file, buffer, buffer.size(), (long) first * blockBytes));
        }
    }

    @Override
    public void close() {
        Libc.close(file);
    }
}
