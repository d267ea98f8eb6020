package org.pgraft.consensus.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.store.LogPosition;

/** The format of backup files, and the rejection of truncated and corrupted files. The store in them is not read. */
final class BackupFileTest {
    private static final BackupFacts FACTS =
            new BackupFacts("a cluster", 3, new LogPosition(7, 4711), 99, 12, 1_700_000_000_123L);
    private static final int FORMAT_AT = 8;

    @TempDir
    Path temporary;

    private Path store;
    private Path target;
    private byte[] content;

    @BeforeEach
    void createStore() throws Exception {
        content = new byte[200];
        new Random(1).nextBytes(content);
        store = Files.write(temporary.resolve("store"), content);
        target = temporary.resolve("backup");
    }

    private byte[] written() throws Exception {
        BackupFile.write(target, FACTS, store, () -> false);
        return Files.readAllBytes(target);
    }

    private Failure rejected(byte[] bytes) throws Exception {
        final Path file = Files.write(temporary.resolve("altered"), bytes);
        final Path to = temporary.resolve("to");
        Files.deleteIfExists(to);
        return assertThrows(PgraftException.class, () -> BackupFile.extract(file, to, () -> false))
                .failure();
    }

    @Test
    void when_a_backup_is_written_then_it_can_be_read_by_its_owner_only() throws Exception {
        final Backup backup = BackupFile.write(target, FACTS, store, () -> false);
        final Path to = temporary.resolve("to");

        assertEquals(backup, BackupFile.extract(target, to, () -> false));
        assertEquals(FACTS, backup.facts());
        assertEquals(Files.size(target), backup.bytes());
        assertArrayEquals(content, Files.readAllBytes(to));
        assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(target)));
        assertFalse(Files.exists(temporary.resolve("backup.partial")));
    }

    @Test
    void when_the_digest_is_computed_separately_then_it_is_the_same() throws Exception {
        final byte[] bytes = written();
        final byte[] digest = MessageDigest.getInstance("SHA-256").digest(Arrays.copyOf(bytes, bytes.length - 32));

        assertArrayEquals(digest, Arrays.copyOfRange(bytes, bytes.length - 32, bytes.length));
        assertEquals(
                HexFormat.of().formatHex(digest),
                BackupFile.extract(target, temporary.resolve("to"), () -> false).digest());
    }

    @Test
    void when_the_file_is_truncated_then_it_is_rejected() throws Exception {
        final byte[] bytes = written();
        for (int length = 1; length < bytes.length; length++) {
            final Failure failure = rejected(Arrays.copyOf(bytes, length));
            assertEquals("XX001", failure.sqlState(), "length " + length);
            assertTrue(failure.message().endsWith("is truncated"), "length " + length + ": " + failure.message());
        }
        assertTrue(rejected(new byte[0]).message().endsWith("is not a pgraft backup"));
    }

    @Test
    void when_any_bit_is_flipped_then_the_file_is_rejected() throws Exception {
        final byte[] bytes = written();
        for (int bit = 0; bit < bytes.length * 8; bit++) {
            final byte[] altered = bytes.clone();
            altered[bit / 8] ^= (byte) (1 << bit % 8);
            final String state = rejected(altered).sqlState();
            final boolean format = bit / 8 >= FORMAT_AT && bit / 8 < FORMAT_AT + 4;
            assertEquals(format ? "0A000" : "XX001", state, "bit " + bit);
        }
    }

    @Test
    void when_the_file_is_too_long_then_it_is_rejected() throws Exception {
        final byte[] bytes = written();

        assertTrue(rejected(Arrays.copyOf(bytes, bytes.length + 1)).message().endsWith("is corrupted"));
    }

    @Test
    void when_the_file_is_not_a_backup_then_it_is_rejected() throws Exception {
        assertTrue(rejected("PGDMP, or anything else".getBytes()).message().endsWith("is not a pgraft backup"));
    }

    @Test
    void when_the_format_is_newer_then_the_file_is_rejected() throws Exception {
        final byte[] bytes = written();
        bytes[FORMAT_AT + 3]++;
        final Failure failure = rejected(bytes);

        assertEquals("0A000", failure.sqlState());
        assertTrue(failure.detail().contains("version 2"), failure.detail());
    }

    @Test
    void when_the_file_exists_then_it_is_not_changed() throws Exception {
        Files.writeString(target, "mine");

        assertEquals(
                "58P02",
                assertThrows(PgraftException.class, this::written).failure().sqlState());
        assertEquals("mine", Files.readString(target));
    }

    @Test
    void when_another_backup_is_writing_the_file_then_its_partial_file_is_not_changed() throws Exception {
        final Path partial = Files.writeString(temporary.resolve("backup.partial"), "another's");

        assertEquals(
                "58P02",
                assertThrows(PgraftException.class, this::written).failure().sqlState());
        assertEquals("another's", Files.readString(partial));
        assertFalse(Files.exists(target));
    }

    @Test
    void when_the_deadline_has_passed_then_the_partial_file_is_deleted() {
        final PgraftException late =
                assertThrows(PgraftException.class, () -> BackupFile.write(target, FACTS, store, () -> true));

        assertEquals("PGR01", late.failure().sqlState());
        assertFalse(Files.exists(target));
        assertFalse(Files.exists(temporary.resolve("backup.partial")));
    }
}
