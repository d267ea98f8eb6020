package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.Predicate;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;

/**
 * Keeps a copy of a small file that Ratis replaces, in {@code <name>.kept} next to it. Stateless.
 *
 * <p>Works around Ratis 3.3.1: {@code AtomicFileOutputStream} renames the new file into place even if a write failed,
 * so a full disk or a full heap leaves an incomplete file. Observed in {@code DiskFailureTest} and
 * {@code JvmCrashTest}. Remove this class when a failed write keeps the old file.
 */
public final class LastGoodCopy {
    private LastGoodCopy() {}

    /**
     * Updates the copy if the file has changed.
     *
     * @return whether it has, so that the directory was synced
     */
    public static boolean save(Path file, DirectorySync sync) throws IOException {
        final byte[] content = Files.readAllBytes(file);
        final Path copy = of(file);
        final boolean changed = !Files.exists(copy) || !Arrays.equals(content, Files.readAllBytes(copy));
        if (changed) {
            DurableFile.replace(copy, content, sync);
        }
        return changed;
    }

    /** Restores the file from its copy if it is empty and the copy exists. */
    public static void restoreIfEmpty(Path file, DirectorySync sync) throws IOException {
        restoreIf(file, String::isEmpty, sync);
    }

    /** The same for other results of a failed write. {@code incomplete} gets one character for each byte. */
    static void restoreIf(Path file, Predicate<String> incomplete, DirectorySync sync) throws IOException {
        final Path copy = of(file);
        if (Files.exists(file)
                && Files.exists(copy)
                && incomplete.test(Files.readString(file, StandardCharsets.ISO_8859_1))) {
            DurableFile.replace(file, Files.readAllBytes(copy), sync);
        }
    }

    /** Path of the copy. */
    static Path of(Path file) {
        return file.resolveSibling(file.getFileName() + ".kept");
    }
}
