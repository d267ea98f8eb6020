package org.pgraft.worker.shmem;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Shared memory that other processes read and write concurrently. Access to 64-bit numbers is atomic and ordered; their
 * offsets are multiples of 8. Access to 32-bit numbers and bytes is neither. Numbers are in native byte order.
 *
 * <p>{@link #read} and {@link #write} pair with {@code PGRAFT_WRITE} and {@code PGRAFT_READ} in C.
 *
 * <p>Any thread may call the methods.
 */
public final class SharedMemory {
    private static final VarHandle LONGS = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

    private final ByteBuffer memory;

    /** Does not change the position or the byte order of the buffer. */
    public SharedMemory(ByteBuffer memory) {
        this.memory = memory.duplicate().order(ByteOrder.nativeOrder());
    }

    /** Reads a number with acquire semantics. */
    long read(int offset) {
        return (long) LONGS.getAcquire(memory, offset);
    }

    /**
     * Ends a read under a sequence lock: whether the number still has the value that {@link #read} returned before.
     * Acquire semantics alone would let reads of texts and bytes happen after this check.
     */
    boolean isUnchanged(int offset, long value) {
        VarHandle.acquireFence();
        return read(offset) == value;
    }

    /** Writes under a sequence lock. Readers ignore the data while the number is odd, and repeat if it has changed. */
    void change(int sequenceOffset, Runnable writing) {
        final long sequence = read(sequenceOffset) | 1;
        writeAndFence(sequenceOffset, sequence);
        writing.run();
        writeAndFence(sequenceOffset, sequence + 1);
    }

    /** Writes a number with release semantics. */
    void write(int offset, long value) {
        LONGS.setRelease(memory, offset, value);
    }

    /** Writes a number, followed by a full memory barrier. */
    void writeAndFence(int offset, long value) {
        LONGS.setVolatile(memory, offset, value);
        VarHandle.fullFence();
    }

    boolean compareAndSet(int offset, long expected, long value) {
        return LONGS.compareAndSet(memory, offset, expected, value);
    }

    long getAndClear(int offset) {
        return (long) LONGS.getAndSet(memory, offset, 0L);
    }

    int readInt(int offset) {
        return memory.getInt(offset);
    }

    void writeInt(int offset, int value) {
        memory.putInt(offset, value);
    }

    /** Returns a copy of {@code length} bytes. */
    byte[] bytes(int offset, int length) {
        final byte[] copy = new byte[length];
        memory.get(offset, copy);
        return copy;
    }

    /** Copies the remaining bytes of a buffer into the memory. The buffer's position does not change. */
    void writeBytes(int offset, ByteBuffer octets) {
        memory.put(offset, octets, octets.position(), octets.remaining());
    }

    /** Reads a NUL-terminated UTF-8 string of at most {@code size} bytes. */
    String readText(int offset, int size) {
        int length = 0;
        while (length < size && memory.get(offset + length) != 0) {
            length++;
        }
        return new String(bytes(offset, length), StandardCharsets.UTF_8);
    }

    /**
     * Writes a NUL-terminated UTF-8 string of at most {@code size} bytes. A longer text is cut at a character boundary.
     */
    void writeText(int offset, int size, String text) {
        final byte[] utf8 = text.getBytes(StandardCharsets.UTF_8);
        int length = Math.min(utf8.length, size - 1);
        while (length > 0 && length < utf8.length && (utf8[length] & 0xC0) == 0x80) {
            length--;
        }
        memory.put(offset, utf8, 0, length);
        memory.put(offset + length, (byte) 0);
    }
}
