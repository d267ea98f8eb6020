package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.OptionalInt;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.pgraft.node.protocol.Limits;
import org.pgraft.shared.os.CorruptFileException;

/**
 * Reads a log segment, and distinguishes an incomplete last write from corruption.
 *
 * <p>Works around Ratis 3.3.1: its reader treats an entry with a wrong length as an incomplete write, and drops it and
 * all later entries. Observed in {@code CorruptionTest}, which flips bits in segments. Remove this class when Ratis
 * reports such an entry as corrupted.
 *
 * <p>Format ({@code SegmentedRaftLogFormat} in Ratis): a header, then for each entry its length as a varint, the entry,
 * and the CRC-32C of both. The rest of an open segment is zero. After a power failure or a failed write, the end of the
 * last write may be missing, or whole sectors of it may be zero. Such a write was never flushed, so it was never
 * acknowledged. Everything else is corruption: wrong bytes although nothing is missing, a length with one flipped bit,
 * or an incomplete entry that is followed by others.
 *
 * <p>Not thread-safe.
 */
final class SegmentScan {
    private static final byte[] HEADER = "RaftLog1".getBytes(StandardCharsets.UTF_8);
    private static final int CHECKSUM_BYTES = 4;
    private static final int VARINT_BYTES_MAX = 5;

    /** Smallest unit that a disk writes atomically. */
    private static final int SECTOR_BYTES = 512;

    /** Each entry starts with its term and its index; these are their tags. */
    private static final byte TERM_TAG = 0x08;

    private static final byte INDEX_TAG = 0x10;

    private final byte[] bytes;
    private final int written;
    private long entries;
    private long lastIndex = -1;
    private long lastTerm;
    private int end;

    private SegmentScan(byte[] bytes) {
        this.bytes = bytes;
        int length = bytes.length;
        while (length > 0 && bytes[length - 1] == 0) {
            length--;
        }
        this.written = length;
    }

    /**
     * Reads a segment.
     *
     * @param first index of the first entry
     * @param last maximum index of the last entry; later data is ignored
     * @throws CorruptFileException if the segment is corrupted
     * @throws IOException if the file cannot be read
     */
    static SegmentScan of(Path file, long first, long last) throws IOException {
        final SegmentScan scan = new SegmentScan(Files.readAllBytes(file));
        scan.read(file, first, last);
        return scan;
    }

    /** Number of complete entries. */
    long entries() {
        return entries;
    }

    /** Index of the last complete entry, -1 if there is none. */
    long lastIndex() {
        return lastIndex;
    }

    /** Term of the last complete entry, 0 if there is none. */
    long lastTerm() {
        return lastTerm;
    }

    /** Number of bytes after the last entry that was read. */
    int trailingBytes() {
        return Math.max(0, written - end);
    }

    /** The header and the complete entries. */
    byte[] validBytes() {
        return Arrays.copyOf(bytes, end);
    }

    private void read(Path file, long first, long last) throws CorruptFileException {
        if (!hasHeader()) {
            if (!isTornHeader()) {
                throw new CorruptFileException(file, "it does not start with the header of a log segment");
            }
            return;
        }
        end = HEADER.length;
        while (end < written && first + entries <= last) {
            final LogEntryProto entry = entryAt(end);
            if (entry == null) {
                break;
            }
            if (entry.getIndex() != first + entries) {
                throw new CorruptFileException(
                        file, "byte " + end + " has entry " + entry.getIndex() + " instead of " + (first + entries));
            }
            entries++;
            lastIndex = entry.getIndex();
            lastTerm = entry.getTerm();
            end += length(end).getAsInt();
        }
        if (first + entries <= last) {
            requireTornTail(file, first + entries);
        }
    }

    private boolean hasHeader() {
        return bytes.length >= HEADER.length && Arrays.equals(bytes, 0, HEADER.length, HEADER, 0, HEADER.length);
    }

    /** Whether the file contains only the beginning of the header. */
    private boolean isTornHeader() {
        return written < HEADER.length && Arrays.equals(bytes, 0, written, HEADER, 0, written);
    }

    /** Checks that the data after the last complete entry is a single incomplete write. */
    private void requireTornTail(Path file, long missing) throws CorruptFileException {
        if (end >= written) {
            return;
        }
        for (int at = end + 1; at < written; at++) {
            if (looksLikeEntry(at)) {
                final LogEntryProto later = entryAt(at);
                if (later != null && later.getIndex() > missing) {
                    throw new CorruptFileException(
                            file,
                            "entry " + missing + " at byte " + end + " is unreadable, but the later entry "
                                    + later.getIndex() + " is valid");
                }
            }
        }
        if (hasFlippedBitInLength() || (!endIsMissing() && !hasZeroSector())) {
            throw new CorruptFileException(file, "entry " + missing + " at byte " + end + " has a wrong checksum");
        }
    }

    /** Whether one flipped bit in the length makes the next entry invalid. */
    private boolean hasFlippedBitInLength() {
        for (int at = end; at < Math.min(end + VARINT_BYTES_MAX, bytes.length); at++) {
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                bytes[at] ^= (byte) (1 << bit);
                final boolean valid = entryAt(end) != null;
                bytes[at] ^= (byte) (1 << bit);
                if (valid) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether the checksum at the end of the entry is missing, or incomplete but otherwise correct. */
    private boolean endIsMissing() {
        if (length(end).isEmpty() || end + length(end).getAsInt() - CHECKSUM_BYTES >= written) {
            return true;
        }
        final int body = length(end).getAsInt() - CHECKSUM_BYTES;
        final CRC32C checksum = new CRC32C();
        checksum.update(bytes, end, body);
        final byte[] expected = ByteBuffer.allocate(CHECKSUM_BYTES)
                .putInt((int) checksum.getValue())
                .array();
        final int stored = written - end - body;
        return stored < CHECKSUM_BYTES && Arrays.equals(bytes, end + body, written, expected, 0, stored);
    }

    /** Whether a sector of the incomplete write, or the part of a sector that belongs to it, is zero. */
    private boolean hasZeroSector() {
        final int until = end + Math.min(length(end).orElse(written - end), written - end);
        for (int from = end; from < until; from = (from / SECTOR_BYTES + 1) * SECTOR_BYTES) {
            final int to = Math.min((from / SECTOR_BYTES + 1) * SECTOR_BYTES, until);
            if (isZero(from, to)) {
                return true;
            }
        }
        return false;
    }

    private boolean isZero(int from, int to) {
        for (int at = from; at < to; at++) {
            if (bytes[at] != 0) {
                return false;
            }
        }
        return true;
    }

    /** A fast check before the checksum is computed: a length, followed by the tags of term and index. */
    private boolean looksLikeEntry(int at) {
        final int term = afterVarint(at);
        if (term < 0 || term >= written || bytes[term] != TERM_TAG) {
            return false;
        }
        final int index = afterVarint(term + 1);
        return index >= 0 && index < written && bytes[index] == INDEX_TAG;
    }

    private int afterVarint(int at) {
        for (int i = at; i < written && i < at + 2 * VARINT_BYTES_MAX; i++) {
            if (bytes[i] >= 0) {
                return i + 1;
            }
        }
        return -1;
    }

    /** The entry that starts at a byte, or null if there is no complete and valid one. */
    private LogEntryProto entryAt(int at) {
        final OptionalInt length = length(at);
        if (length.isEmpty() || length.getAsInt() > bytes.length - at) {
            return null;
        }
        final int checked = length.getAsInt() - CHECKSUM_BYTES;
        final CRC32C checksum = new CRC32C();
        checksum.update(bytes, at, checked);
        final int stored = ByteBuffer.wrap(bytes, at + checked, CHECKSUM_BYTES).getInt();
        if (stored != (int) checksum.getValue()) {
            return null;
        }
        final int body = afterVarint(at);
        try {
            return LogEntryProto.parseFrom(ByteString.copyFrom(bytes, body, at + checked - body));
        } catch (InvalidProtocolBufferException e) {
            return null;
        }
    }

    /** The size of the record that starts at a byte, including length and checksum; empty if the length is invalid. */
    private OptionalInt length(int at) {
        try {
            final CodedInputStream in =
                    CodedInputStream.newInstance(bytes, at, Math.min(VARINT_BYTES_MAX, bytes.length - at));
            final int body = in.readRawVarint32();
            return body > 0 && body <= Limits.ENTRY_BYTES_MAX * 2
                    ? OptionalInt.of(in.getTotalBytesRead() + body + CHECKSUM_BYTES)
                    : OptionalInt.empty();
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }
}
