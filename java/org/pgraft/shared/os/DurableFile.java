package org.pgraft.shared.os;

import java.io.IOException;
import java.io.StringReader;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Writes, copies, replaces and deletes files. What a method writes is on stable storage when it returns, unless it says
 * otherwise. Stateless.
 */
public final class DurableFile {
    private static final int COPY_BYTES = 1 << 20;

    private DurableFile() {}

    /** Calls fsync(2) on a file or directory. */
    public static void sync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Creates a directory that only the owner can access. Its name is not durable yet. */
    public static void createDirectory(Path directory) throws IOException {
        Files.createDirectory(
                directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    /** Writes a new file, replacing a leftover with that name. The name is not durable yet. */
    public static void create(Path file, byte[] content, FileAttribute<?>... attributes) throws IOException {
        // After a failed fsync, the next fsync of the same file can succeed although data was lost. So never reuse the
        // file.
        Files.deleteIfExists(file);
        boolean written = false;
        try (FileChannel out =
                FileChannel.open(file, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), attributes)) {
            writeAll(out, ByteBuffer.wrap(content));
            out.force(true);
            written = true;
        } finally {
            if (!written) {
                // On a full disk, a partial file would take space that others need.
                Files.deleteIfExists(file);
            }
        }
    }

    /**
     * Replaces the content of a small file atomically.
     *
     * @throws IOException if the file may still have its old content after a power failure
     */
    public static void replace(Path file, byte[] content, DirectorySync sync) throws IOException {
        final Path temporary = file.resolveSibling(file.getFileName() + ".new");
        create(temporary, content);
        rename(temporary, file, sync);
    }

    /** As above, with permissions such as {@code rw-------}. The file never has more than these. */
    public static void replace(Path file, byte[] content, String permissions) throws IOException {
        final Set<PosixFilePermission> wanted = PosixFilePermissions.fromString(permissions);
        final Path temporary = file.resolveSibling(file.getFileName() + ".new");
        create(temporary, content, PosixFilePermissions.asFileAttribute(wanted));
        // The umask can have removed some.
        Files.setPosixFilePermissions(temporary, wanted);
        rename(temporary, file, DurableFile::sync);
    }

    /** As above, for a text in UTF-8. */
    public static void replace(Path file, String text, String permissions) throws IOException {
        replace(file, text.getBytes(StandardCharsets.UTF_8), permissions);
    }

    /** The content of a file; empty if it does not exist. */
    public static byte[] read(Path file) throws IOException {
        return Files.exists(file) ? Files.readAllBytes(file) : new byte[0];
    }

    /** The same for a file in the format of {@link Properties}. */
    public static Properties properties(Path file) throws IOException {
        final Properties values = new Properties();
        values.load(new StringReader(new String(read(file), StandardCharsets.UTF_8)));
        return values;
    }

    /** Renames a file or directory within its directory, replacing an existing file. */
    public static void rename(Path from, Path to, DirectorySync sync) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        sync.sync(to.toAbsolutePath().getParent());
    }

    /**
     * Copies a file. The name of the copy is not durable yet.
     *
     * @return the MD5 checksum of the content in hexadecimal
     */
    public static String copy(Path from, Path to) throws IOException {
        final MessageDigest digest = digest("MD5");
        try (FileChannel in = FileChannel.open(from, StandardOpenOption.READ);
                FileChannel out = FileChannel.open(to, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            final ByteBuffer buffer = ByteBuffer.allocateDirect(COPY_BYTES);
            while (in.read(buffer.clear()) >= 0) {
                digest.update(buffer.flip());
                writeAll(out, buffer.rewind());
            }
            out.force(true);
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    /** Overwrites a file with zeros, so that its disk space is allocated. The name is not durable yet. */
    public static void allocate(Path file, int bytes) throws IOException {
        try (FileChannel out = FileChannel.open(
                file, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE)) {
            writeAll(out, ByteBuffer.allocate(bytes));
            out.force(true);
        }
    }

    /** Writes the remaining bytes of a buffer. They are not durable yet. */
    public static void writeAll(FileChannel out, ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            out.write(bytes);
        }
    }

    /** @param algorithm one that every JVM has */
    public static MessageDigest digest(String algorithm) {
        try {
            return MessageDigest.getInstance(algorithm);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The CRC-32C of a file's content. */
    public static long checksum(Path file) throws IOException {
        final CRC32C checksum = new CRC32C();
        try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
            final ByteBuffer buffer = ByteBuffer.allocateDirect(COPY_BYTES);
            while (in.read(buffer.clear()) >= 0) {
                checksum.update(buffer.flip());
            }
        }
        return checksum.getValue();
    }

    /** The entries of a directory; none if it does not exist. */
    public static List<Path> list(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.toList();
        }
    }

    /** Deletes a file, or a directory with its content, if it exists. Not durable. */
    public static void delete(Path path) throws IOException {
        if (Files.exists(path)) {
            deleteContent(path);
            Files.delete(path);
        }
    }

    /** Deletes the content of a directory, but not the directory. Not durable. */
    public static void deleteContent(Path directory) throws IOException {
        final Path[] content;
        try (Stream<Path> found = Files.walk(directory)) {
            content = found.filter(path -> !path.equals(directory))
                    .sorted(Comparator.reverseOrder())
                    .toArray(Path[]::new);
        }
        for (Path each : content) {
            Files.delete(each);
        }
    }
}
