package org.pgraft.consensus.ratis.storage;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.shared.os.CorruptFileException;

/** Log segments after power failures, interrupted purges and corruption. */
final class LogSegmentsTest {
    private static final long NO_SNAPSHOT = -1;

    private final List<Path> synced = new ArrayList<>();
    private final LogSegments segments = new LogSegments(synced::add);

    @TempDir
    private Path log;

    @Test
    void when_a_closed_segment_has_its_old_name_then_it_is_renamed() throws IOException {
        make("log_0-9", 0, 9);
        make("log_inprogress_10", 10, 24);
        make("log_inprogress_25", 25, 26);
        Files.writeString(log.resolve("raft-meta"), "");
        assertEquals(TermIndex.valueOf(1, 26), segments.open(log, NO_SNAPSHOT));
        assertEquals(List.of("log_0-9", "log_10-24", "log_inprogress_25", "raft-meta"), names());
        assertEquals(List.of(log), synced);
    }

    @Test
    void when_the_next_segment_is_closed_then_the_new_name_ends_before_it() throws IOException {
        make("log_inprogress_0", 0, 6);
        make("log_7-9", 7, 9);
        make("log_inprogress_10", 10, 10);
        segments.open(log, NO_SNAPSHOT);
        assertEquals(List.of("log_0-6", "log_7-9", "log_inprogress_10"), names());
    }

    @Test
    void when_the_log_is_intact_then_no_name_changes() throws IOException {
        make("log_0-9", 0, 9);
        make("log_inprogress_10", 10, 12);
        segments.open(log, NO_SNAPSHOT);
        assertEquals(List.of("log_0-9", "log_inprogress_10"), names());
    }

    @Test
    void when_the_log_is_opened_then_the_open_segment_is_a_new_file_with_the_same_entries() throws IOException {
        // The kernel may have discarded data that it could not write to the old file.
        make("log_inprogress_0", 0, 5);
        final byte[] before = Files.readAllBytes(log.resolve("log_inprogress_0"));
        final Object inode = Files.getAttribute(log.resolve("log_inprogress_0"), "unix:ino");
        segments.open(log, NO_SNAPSHOT);
        assertArrayEquals(before, Files.readAllBytes(log.resolve("log_inprogress_0")));
        assertNotEquals(inode, Files.getAttribute(log.resolve("log_inprogress_0"), "unix:ino"));
    }

    @Test
    void when_the_last_write_is_incomplete_then_it_is_removed() throws IOException {
        final Path open = make("log_inprogress_0", 0, 5);
        final int whole = Segments.of(0, 4).length;
        final int size = Segments.of(0, 5).length;
        for (int cut = whole + 1; cut < size; cut++) {
            Files.write(open, Arrays.copyOf(Segments.of(0, 5), cut));
            assertEquals(TermIndex.valueOf(1, 4), segments.open(log, NO_SNAPSHOT), "at byte " + cut);
            Files.write(open, Arrays.copyOf(Arrays.copyOf(Segments.of(0, 5), cut), 65536));
            assertEquals(
                    TermIndex.valueOf(1, 4), segments.open(log, NO_SNAPSHOT), "at byte " + cut + ", followed by zeros");
        }
        assertEquals(whole, Files.size(open));
    }

    @Test
    void when_a_sector_of_the_last_write_is_missing_then_the_write_is_removed() throws IOException {
        final byte[] bytes = Arrays.copyOf(Segments.of(0, 5), 65536);
        final int begin = Segments.of(0, 4).length;
        final int sector = (begin / 512 + 1) * 512;
        assertTrue(Segments.of(0, 5).length > sector + 512, "the last entry contains a whole sector");
        Arrays.fill(bytes, sector, sector + 512, (byte) 0);
        Files.write(log.resolve("log_inprogress_0"), bytes);
        assertEquals(TermIndex.valueOf(1, 4), segments.open(log, NO_SNAPSHOT));
    }

    @Test
    void when_a_byte_of_the_open_segment_is_wrong_then_the_log_is_corrupted() throws IOException {
        final byte[] whole = Arrays.copyOf(Segments.of(0, 3), Segments.of(0, 3).length + 100);
        final Path open = log.resolve("log_inprogress_0");
        for (int at = 0; at < Segments.of(0, 3).length; at++) {
            final byte[] flipped = whole.clone();
            flipped[at] ^= (byte) (1 << at % 8);
            Files.write(open, flipped);
            final CorruptFileException corrupted =
                    assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT), "byte " + at);
            assertTrue(corrupted.getMessage().contains(open.toString()), corrupted.getMessage());
        }
    }

    @Test
    void when_a_bit_of_the_last_length_is_wrong_then_the_log_is_corrupted() throws IOException {
        final byte[] whole = Arrays.copyOf(Segments.of(0, 3), 65536);
        final int length = Segments.of(0, 2).length;
        for (int bit = 0; bit < 16; bit++) {
            final byte[] flipped = whole.clone();
            flipped[length + bit / 8] ^= (byte) (1 << bit % 8);
            Files.write(log.resolve("log_inprogress_0"), flipped);
            assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT), "bit " + bit);
        }
    }

    @Test
    void when_a_block_in_the_middle_is_zero_then_the_log_is_corrupted() throws IOException {
        final byte[] bytes = Segments.of(0, 9);
        Arrays.fill(bytes, bytes.length / 2, bytes.length / 2 + 512, (byte) 0);
        Files.write(log.resolve("log_inprogress_0"), bytes);
        assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT));
    }

    @Test
    void when_removed_entries_reappear_after_a_power_failure_then_they_are_removed_again() throws IOException {
        // Entry 10 belongs to an earlier leader. The segment was truncated after entry 9 and closed, and the next one
        // starts with another entry 10.
        make("log_inprogress_0", 0, 10);
        make("log_inprogress_10", 10, 11);
        assertEquals(TermIndex.valueOf(1, 11), segments.open(log, NO_SNAPSHOT));
        assertArrayEquals(Segments.of(0, 9), Files.readAllBytes(log.resolve("log_0-9")));

        make("log_0-9", 0, 10);
        assertEquals(TermIndex.valueOf(1, 11), segments.open(log, NO_SNAPSHOT));
        assertArrayEquals(Segments.of(0, 9), Files.readAllBytes(log.resolve("log_0-9")));
    }

    @Test
    void when_a_closed_segment_is_shorter_than_its_name_says_then_the_log_is_corrupted() throws IOException {
        make("log_0-9", 0, 8);
        make("log_inprogress_10", 10, 12);
        assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT));
        Files.write(log.resolve("log_0-9"), new byte[0]);
        assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT));
        assertTrue(Files.exists(log.resolve("log_0-9")), "the file is unchanged");
    }

    @Test
    void when_a_segment_is_missing_then_the_log_is_corrupted_unless_the_snapshot_contains_it() throws IOException {
        make("log_0-9", 0, 9);
        make("log_inprogress_15", 15, 16);
        assertThrows(CorruptFileException.class, () -> segments.open(log, NO_SNAPSHOT));
        assertThrows(CorruptFileException.class, () -> segments.open(log, 13));
        assertEquals(List.of("log_0-9", "log_inprogress_15"), names());
        assertEquals(TermIndex.valueOf(1, 16), segments.open(log, 14));
        assertEquals(List.of("log_inprogress_15"), names());
    }

    @Test
    void when_a_segment_is_new_then_the_directory_is_synced_once_before_the_flush() throws IOException {
        make("log_inprogress_0", 0, 4);
        segments.open(log, NO_SNAPSHOT);
        segments.beforeFlush();
        segments.beforeFlush();
        assertEquals(2, synced.size(), "once in open(), and once before the first flush");
        Files.move(log.resolve("log_inprogress_0"), log.resolve("log_0-4"));
        make("log_inprogress_5", 5, 5);
        segments.beforeFlush();
        segments.beforeFlush();
        assertEquals(3, synced.size());
    }

    @Test
    void when_a_segment_is_replaced_by_one_with_the_same_name_then_the_directory_is_synced() throws IOException {
        make("log_inprogress_5", 5, 9);
        segments.open(log, 4);
        segments.beforeFlush();
        assertEquals(2, synced.size());
        Files.delete(log.resolve("log_inprogress_5"));
        make("log_inprogress_5", 5, 5);
        segments.beforeFlush();
        segments.beforeFlush();
        assertEquals(3, synced.size());
        segments.close();
    }

    @Test
    void when_the_directory_cannot_be_synced_then_the_flush_fails_each_time() throws IOException {
        final LogSegments failing = new LogSegments(directory -> {
            throw new IOException("fsync failed");
        });
        make("log_inprogress_0", 0, 0);
        assertThrows(IOException.class, () -> failing.open(log, NO_SNAPSHOT));
        assertThrows(IOException.class, failing::beforeFlush);
        assertThrows(IOException.class, failing::beforeFlush);
    }

    private Path make(String name, long first, long last) throws IOException {
        return Files.write(log.resolve(name), Segments.of(first, last));
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(log)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }
}
