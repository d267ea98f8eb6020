package org.pgraft.store;

/**
 * The layout of the environment; docs/developers/architecture/store.md describes it. C code also reads it
 * (native/store/store_layout.c), so it changes only with the version of the cluster. All numbers are big-endian.
 * Stateless.
 */
final class Layout {
    /**
     * A position: revision and number within it. It is the key of a record. Its complement is a duplicate of the key in
     * the key table.
     */
    static final int POSITION_BYTES = 8 + 4;

    static final int POSITION_SUB = 8;

    /** Size of the header before key and value in a record. */
    static final int RECORD_HEADER_BYTES = 64;

    static final int RECORD_FLAGS = 0;
    static final int RECORD_KEY_LENGTH = 4;
    static final int RECORD_CREATE_REVISION = 8;
    static final int RECORD_VERSION = 16;
    static final int RECORD_LEASE = 24;
    static final int RECORD_PREVIOUS_REVISION = 32;
    static final int RECORD_PREVIOUS_SUB = 40;
    static final int RECORD_TIME = 48;
    static final int RECORD_CREATE_TIME = 56;

    /** Flag of a record that describes a deletion. */
    static final byte TOMBSTONE = 1;

    private static final int PAGE_BYTES = 4096;
    private static final int PAGE_HEADER_BYTES = 16;

    /** Longer records are stored in separate overflow pages. */
    private static final int IN_PAGE_BYTES_MAX = 2000;

    /** Overhead of a version in addition to its record: two tree nodes, a duplicate, and partly filled pages. */
    private static final int TREE_BYTES = 64;

    private Layout() {}

    /** The size of a record. */
    static int recordBytes(int keyLength, int valueLength) {
        return RECORD_HEADER_BYTES + keyLength + valueLength;
    }

    /** What a version counts against the quota: approximately its size in the file. */
    static long charge(int keyLength, int valueLength) {
        final int record = recordBytes(keyLength, valueLength);
        final long stored = record <= IN_PAGE_BYTES_MAX
                ? record
                : (record + PAGE_HEADER_BYTES + PAGE_BYTES - 1L) / PAGE_BYTES * PAGE_BYTES;
        return TREE_BYTES + keyLength + stored;
    }
}
