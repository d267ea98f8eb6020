package org.pgraft.fauxdb.expression;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Pointer;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.pgraft.fauxdb.cancel.Cancellation;

/**
 * A search in one text with the library PCRE2, which MongoDB also uses; see pcre2api(3). Offsets count bytes of UTF-8.
 *
 * <p>A compiled pattern is an array of Java, and each search works on a copy; see pcre2serialize(3). So no native
 * memory outlives a search.
 *
 * <p>One thread uses an instance.
 */
final class Pcre2 implements AutoCloseable {
    static final int CASELESS = 0x8;
    static final int DOTALL = 0x20;
    static final int EXTENDED = 0x80;
    static final int MULTILINE = 0x400;

    private static final int UTF = 0x80000;

    /** {@code \C} could end a match in the middle of a character. */
    private static final int NEVER_BACKSLASH_C = 0x100000;

    private static final int NO_UTF_CHECK = 0x40000000;
    private static final int NO_MATCH = -1;
    private static final int MAX_STEPS = 10_000_000;
    private static final int MAX_HEAP_KB = 64 << 10;

    /**
     * The compiler recurses into groups, and an overflow of the stack in native code would end the process. A client
     * can fill the stack of the calling thread, so other threads compile patterns with more groups than this.
     */
    private static final int FEW_GROUPS = 16;

    private static final ExecutorService COMPILERS = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "regex");
        thread.setDaemon(true);
        return thread;
    });

    /** On 64-bit systems, size_t and a pointer fit into a long. */
    private static final class Library {
        static {
            Native.register(Library.class, NativeLibrary.getInstance("libpcre2-8.so.0"));
        }

        static final Pointer LIMITS = pcre2_match_context_create_8(null);

        static {
            pcre2_set_match_limit_8(LIMITS, MAX_STEPS);
            pcre2_set_heap_limit_8(LIMITS, MAX_HEAP_KB);
        }

        static native Pointer pcre2_compile_8(
                byte[] pattern, long length, int options, int[] error, long[] offset, Pointer context);

        static native int pcre2_serialize_encode_8(long[] codes, int count, long[] bytes, long[] size, Pointer context);

        static native int pcre2_serialize_decode_8(long[] codes, int count, byte[] bytes, Pointer context);

        static native void pcre2_serialize_free_8(Pointer bytes);

        static native void pcre2_code_free_8(Pointer code);

        static native Pointer pcre2_match_context_create_8(Pointer context);

        static native int pcre2_set_match_limit_8(Pointer context, int steps);

        static native int pcre2_set_heap_limit_8(Pointer context, int kilobytes);

        static native Pointer pcre2_match_data_create_from_pattern_8(Pointer code, Pointer context);

        static native void pcre2_match_data_free_8(Pointer data);

        static native int pcre2_match_8(
                Pointer code, Pointer text, long length, long start, int options, Pointer data, Pointer context);

        static native Pointer pcre2_get_ovector_pointer_8(Pointer data);

        static native int pcre2_get_ovector_count_8(Pointer data);

        static native int pcre2_get_error_message_8(int error, byte[] buffer, long size);
    }

    private final Pointer code;
    private final Pointer data;
    private final long copy;
    private final int length;

    /**
     * @param compiled a result of {@link #compile}; the library does not check it
     * @param text valid UTF-8
     */
    Pcre2(byte[] compiled, byte[] text) {
        long[] codes = new long[1];
        if (Library.pcre2_serialize_decode_8(codes, 1, compiled, null) != 1) {
            throw noMemory();
        }
        code = new Pointer(codes[0]);
        length = text.length;
        data = Library.pcre2_match_data_create_from_pattern_8(code, null);
        // JNA would copy an array for each match.
        copy = Native.malloc(length + 1L);
        if (data == null || copy == 0) {
            close();
            throw noMemory();
        }
        new Pointer(copy).write(0, text, 0, length);
    }

    /** Fails with MongoDB's error if the pattern is invalid. It must be valid UTF-8. */
    static byte[] compile(byte[] pattern, int options) {
        int[] error = new int[1];
        Supplier<Pointer> compile = () -> Library.pcre2_compile_8(
                pattern, pattern.length, options | UTF | NEVER_BACKSLASH_C, error, new long[1], null);
        Pointer code = groups(pattern) <= FEW_GROUPS
                ? compile.get()
                : CompletableFuture.supplyAsync(compile, COMPILERS).join();
        if (code == null) {
            throw new MongoServerError(51091, "Regular expression is invalid: " + message(error[0]));
        }
        long[] bytes = new long[1];
        long[] size = new long[1];
        try {
            if (Library.pcre2_serialize_encode_8(new long[] {Pointer.nativeValue(code)}, 1, bytes, size, null) != 1) {
                throw noMemory();
            }
            return new Pointer(bytes[0]).getByteArray(0, (int) size[0]);
        } finally {
            Library.pcre2_serialize_free_8(new Pointer(bytes[0]));
            Library.pcre2_code_free_8(code);
        }
    }

    private static OutOfMemoryError noMemory() {
        return new OutOfMemoryError("no memory for a regular expression");
    }

    private static int groups(byte[] pattern) {
        int count = 0;
        for (byte character : pattern) {
            count += character == '(' ? 1 : 0;
        }
        return count;
    }

    private static String message(int error) {
        byte[] buffer = new byte[256];
        int length = Library.pcre2_get_error_message_8(error, buffer, buffer.length);
        return new String(buffer, 0, Math.max(0, length), StandardCharsets.UTF_8);
    }

    /** Searches from the start of a character on. */
    boolean find(int start) {
        Cancellation.check();
        int result = Library.pcre2_match_8(code, new Pointer(copy), length, start, NO_UTF_CHECK, data, Library.LIMITS);
        if (result < NO_MATCH) {
            throw new MongoServerError(51156, "regular expression needs too much backtracking: " + message(result));
        }
        return result != NO_MATCH;
    }

    /** The start and the end of the last match, and then those of each group; -1 for a group without a match. */
    long[] offsets() {
        return Library.pcre2_get_ovector_pointer_8(data).getLongArray(0, 2 * Library.pcre2_get_ovector_count_8(data));
    }

    @Override
    public void close() {
        Native.free(copy);
        Library.pcre2_match_data_free_8(data);
        Library.pcre2_code_free_8(code);
    }
}
