package org.pgraft.consensus.backup;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.function.BooleanSupplier;
import java.util.zip.CRC32C;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.shared.os.DurableFile;

/**
 * The file format of a backup. All numbers are big-endian.
 *
 * <pre>
 *   "PGRAFTBK"                     8 bytes
 *   version of the format          4
 *   length of the facts            4
 *   facts                          see {@link BackupFacts}
 *   length of the store's file     8
 *   CRC-32C of all bytes before    4, protects the lengths
 *   store's file                   a copy of the LMDB environment
 *   SHA-256 of all bytes before    32
 * </pre>
 *
 * <p>The file is written under a temporary name, synced and renamed, so a file with the final name is complete.
 * Stateless. Uses one buffer of memory, and checks the deadline before each buffer.
 */
public final class BackupFile {
    /** Version of the format. */
    static final int FORMAT = 1;

    private static final byte[] MAGIC = "PGRAFTBK".getBytes(StandardCharsets.US_ASCII);
    private static final String PARTIAL_SUFFIX = ".partial";
    private static final int PREFIX_BYTES = MAGIC.length + Integer.BYTES + Integer.BYTES;
    private static final int FACTS_BYTES_MAX = 64 << 10;
    private static final int DIGEST_BYTES = 32;
    private static final int BUFFER_BYTES = 1 << 20;

    private BackupFile() {}

    /**
     * Writes a backup.
     *
     * @param target its name; the file must not exist
     * @param store the file of a store that is not in use
     * @param expired whether the deadline has passed; the partial file is then deleted
     * @throws PgraftException if the file exists, or the deadline has passed
     * @throws IOException if the file cannot be written; the partial file is deleted if possible
     */
    public static Backup write(Path target, BackupFacts facts, Path store, BooleanSupplier expired)
            throws PgraftException, IOException {
        final Path partial = target.resolveSibling(target.getFileName() + PARTIAL_SUFFIX);
        requireAbsent(target, "Choose another name, or remove the file.");
        requireAbsent(
                partial,
                "Another backup is writing the file, or was interrupted. If no backup is running, remove the file.");
        boolean done = false;
        try (FileChannel out = create(partial)) {
            final Backup written = write(out, facts, store, expired);
            out.force(true);
            checkDeadline(expired);
            // Fails if the file was created meanwhile.
            Files.move(partial, target);
            DurableFile.sync(target.getParent());
            done = true;
            return written;
        } finally {
            if (!done) {
                Files.deleteIfExists(partial);
            }
        }
    }

    private static FileChannel create(Path file) throws IOException {
        return FileChannel.open(
                file,
                EnumSet.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    private static void requireAbsent(Path file, String hint) throws PgraftException {
        if (Files.exists(file, java.nio.file.LinkOption.NOFOLLOW_LINKS)) {
            throw new PgraftException(SqlState.FILE_EXISTS, "file \"" + file + "\" already exists", "", hint);
        }
    }

    private static Backup write(FileChannel out, BackupFacts facts, Path store, BooleanSupplier expired)
            throws PgraftException, IOException {
        final MessageDigest sha = DurableFile.digest("SHA-256");
        try (FileChannel in = FileChannel.open(store, StandardOpenOption.READ)) {
            final long length = in.size();
            final ByteBuffer header = header(facts, length);
            sha.update(header.duplicate());
            DurableFile.writeAll(out, header);
            copy(in, length, sha, out, store, expired);
        }
        final byte[] digest = sha.digest();
        DurableFile.writeAll(out, ByteBuffer.wrap(digest));
        return Backup.of(facts, out.size(), digest);
    }

    private static ByteBuffer header(BackupFacts facts, long storeBytes) {
        final ByteBuffer encoded = facts.encode();
        final WireWriter header = new WireWriter()
                .raw(ByteBuffer.wrap(MAGIC))
                .i32(FORMAT)
                .i32(encoded.remaining())
                .raw(encoded)
                .i64(storeBytes);
        final ByteBuffer before = header.done();
        return new WireWriter().raw(before).i32(crc(before)).done();
    }

    private static int crc(ByteBuffer bytes) {
        final CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }

    /**
     * Reads and verifies a backup, and extracts its store. After an exception, {@code to} must not be used.
     *
     * @param to the extracted file; it must not exist
     * @param expired whether the deadline has passed
     * @throws PgraftException if the file is not a backup, is truncated or corrupted, or the deadline has passed
     * @throws IOException if the file cannot be read, or the store cannot be written
     */
    public static Backup extract(Path file, Path to, BooleanSupplier expired) throws PgraftException, IOException {
        try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ);
                FileChannel out = create(to)) {
            final MessageDigest sha = DurableFile.digest("SHA-256");
            final ByteBuffer header = readHeader(in, file);
            sha.update(header.duplicate());
            final int factsEnd = header.limit() - Integer.BYTES - Long.BYTES;
            final BackupFacts facts = BackupFacts.decode(header.slice(PREFIX_BYTES, factsEnd - PREFIX_BYTES));
            final long storeBytes = header.getLong(factsEnd);
            checkSize(file, in.size(), header.limit() + storeBytes + DIGEST_BYTES);
            copy(in, storeBytes, sha, out, file, expired);
            final byte[] digest = sha.digest();
            if (!Arrays.equals(digest, read(in, DIGEST_BYTES, file).array())) {
                throw corrupted(file, "The SHA-256 digest does not match.");
            }
            out.force(true);
            return Backup.of(facts, in.size(), digest);
        }
    }

    private static ByteBuffer readHeader(FileChannel in, Path file) throws PgraftException, IOException {
        final ByteBuffer magic = read(in, (int) Math.min(MAGIC.length, in.size()), file);
        if (!magic.equals(ByteBuffer.wrap(MAGIC, 0, magic.limit())) || in.size() == 0) {
            throw new PgraftException(
                    SqlState.CORRUPTION,
                    "\"" + file + "\" is not a pgraft backup",
                    in.size() == 0 ? "The file is empty." : "The file does not start with the signature of a backup.",
                    "");
        }
        checkSize(file, Math.min(in.size(), PREFIX_BYTES), PREFIX_BYTES);
        final ByteBuffer numbers = read(in, PREFIX_BYTES - MAGIC.length, file);
        final int format = numbers.getInt(0);
        if (format > FORMAT || format < 1) {
            throw new PgraftException(
                    SqlState.NOT_SUPPORTED,
                    "backup \"" + file + "\" has an unsupported format",
                    "The file has format version " + format + ". This version of pgraft supports versions up to "
                            + FORMAT + ".",
                    "Use the version of pgraft that wrote the backup, or a newer one.");
        }
        final int factsBytes = numbers.getInt(Integer.BYTES);
        if (factsBytes < 0 || factsBytes > FACTS_BYTES_MAX) {
            throw corrupted(file, "The header is invalid.");
        }
        final int restBytes = factsBytes + Long.BYTES + Integer.BYTES;
        checkSize(file, Math.min(in.size(), PREFIX_BYTES + (long) restBytes), PREFIX_BYTES + (long) restBytes);
        final ByteBuffer header = ByteBuffer.allocate(PREFIX_BYTES + restBytes)
                .put(magic)
                .put(numbers)
                .put(read(in, restBytes, file))
                .flip();
        final int crcAt = header.limit() - Integer.BYTES;
        if (crc(header.slice(0, crcAt)) != header.getInt(crcAt)) {
            throw corrupted(file, "The checksum of the header does not match.");
        }
        return header;
    }

    private static void checkSize(Path file, long size, long wanted) throws PgraftException {
        if (size < wanted) {
            throw new PgraftException(
                    SqlState.CORRUPTION,
                    "backup \"" + file + "\" is truncated",
                    "The file has " + size + " bytes, but at least " + wanted + " are expected.",
                    "Copy the file again, or use another backup.");
        }
        if (size > wanted) {
            throw corrupted(file, "The file has " + size + " bytes, but " + wanted + " are expected.");
        }
    }

    private static PgraftException corrupted(Path file, String detail) {
        return new PgraftException(
                SqlState.CORRUPTION,
                "backup \"" + file + "\" is corrupted",
                detail,
                "Copy the file again, or use another backup.");
    }

    private static void copy(
            FileChannel in, long length, MessageDigest sha, FileChannel out, Path source, BooleanSupplier expired)
            throws PgraftException, IOException {
        final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
        for (long left = length; left > 0; left -= buffer.limit()) {
            checkDeadline(expired);
            buffer.clear().limit((int) Math.min(BUFFER_BYTES, left));
            if (in.read(buffer) < 0) {
                throw new EOFException("\"" + source + "\" was truncated while it was read");
            }
            sha.update(buffer.flip());
            DurableFile.writeAll(out, buffer.rewind());
        }
    }

    private static void checkDeadline(BooleanSupplier expired) throws PgraftException {
        if (expired.getAsBoolean()) {
            throw new PgraftException(
                    SqlState.NOT_ACCEPTED,
                    "timed out while copying the backup",
                    "The partial copy was deleted.",
                    "Increase pgraft.command_timeout.");
        }
    }

    private static ByteBuffer read(FileChannel in, int length, Path file) throws IOException {
        final ByteBuffer bytes = ByteBuffer.allocate(length);
        while (bytes.hasRemaining()) {
            if (in.read(bytes) < 0) {
                throw new EOFException("\"" + file + "\" was truncated while it was read");
            }
        }
        return bytes.flip();
    }
}
