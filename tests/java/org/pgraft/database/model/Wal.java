package org.pgraft.database.model;

import org.pgraft.shared.postgres.WalEnd;

/**
 * The write-ahead log of a server, reduced to what failover depends on: the epoch in which each record was written,
 * oldest first. Stored as three bits per record in an int.
 */
final class Wal {
    static final int EMPTY = 0;
    static final int MAX_EPOCH = 7;
    static final int MAX_LENGTH = 10;

    private Wal() {}

    static int length(int wal) {
        return (32 - Integer.numberOfLeadingZeros(wal) + 2) / 3;
    }

    /** Epoch of the last record, 0 for an empty log. */
    static int lastEpoch(int wal) {
        return wal == EMPTY ? 0 : wal >>> 3 * (length(wal) - 1);
    }

    static WalEnd end(int wal) {
        return new WalEnd(lastEpoch(wal), length(wal));
    }

    static int append(int wal, int epoch) {
        return wal | epoch << 3 * length(wal);
    }

    /** The first records. */
    static int truncate(int wal, int records) {
        return wal & (1 << 3 * records) - 1;
    }

    static boolean startsWith(int wal, int prefix) {
        return truncate(wal, length(prefix)) == prefix;
    }

    /** Number of records that both logs have in common: the point where their timelines forked. */
    static int fork(int a, int b) {
        int records = Math.min(length(a), length(b));
        while (truncate(a, records) != truncate(b, records)) {
            records--;
        }
        return records;
    }

    /** For example {@code 1123}: two records of epoch 1, one of epoch 2, one of epoch 3. */
    static String toString(int wal) {
        StringBuilder text = new StringBuilder();
        for (int rest = wal; rest != EMPTY; rest >>>= 3) {
            text.append(rest & 7);
        }
        return text.isEmpty() ? "-" : text.toString();
    }
}
