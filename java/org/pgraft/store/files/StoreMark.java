package org.pgraft.store.files;

import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.Properties;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;

/**
 * The file {@code mark}: which generation is in use, and how it was closed.
 *
 * @param condition how it was closed
 * @param machine where it was opened
 * @param bytes size of its data file when it was closed, 0 before
 * @param checksum checksum of its data file when it was closed, {@link #NO_CHECKSUM} if none was computed
 */
record StoreMark(long generation, Condition condition, BootAndMount machine, long bytes, long checksum) {
    static final long NO_CHECKSUM = -1;

    private static final String FILE = "mark";

    /** How a store was closed. */
    enum Condition {
        /** It is in use, or its process ended without closing it. */
        OPEN,
        /** It was closed, and all data is on stable storage. */
        CLEAN,
        /** It failed, and must not be used again. */
        FAILED
    }

    /** Reads the mark. Returns empty if it does not exist or is invalid. */
    static Optional<StoreMark> read(Path root) throws IOException {
        final Path file = root.resolve(FILE);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        final Properties found = new Properties();
        try {
            found.load(new StringReader(Files.readString(file)));
            return Optional.of(new StoreMark(
                    Long.parseLong(found.getProperty("generation", "")),
                    Condition.valueOf(found.getProperty("condition", "").toUpperCase(Locale.ROOT)),
                    new BootAndMount(found.getProperty("boot", ""), found.getProperty("mount", "")),
                    Long.parseLong(found.getProperty("bytes", "")),
                    Long.parseLong(found.getProperty("checksum", ""))));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Deletes the mark. The store is then rebuilt when it is opened the next time. */
    static void delete(Path root) throws IOException {
        Files.deleteIfExists(root.resolve(FILE));
    }

    /** Replaces the mark durably. */
    void write(Path root) throws IOException {
        final String content = "generation=" + generation
                + "\ncondition=" + condition.name().toLowerCase(Locale.ROOT)
                + "\nboot=" + machine.boot()
                + "\nmount=" + machine.mount().replace("\\", "\\\\")
                + "\nbytes=" + bytes
                + "\nchecksum=" + checksum
                + "\n";
        DurableFile.replace(root.resolve(FILE), content.getBytes(StandardCharsets.UTF_8), DirectorySync.FSYNC);
    }
}
