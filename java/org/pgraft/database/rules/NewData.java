package org.pgraft.database.rules;

import org.pgraft.shared.postgres.WalEnd;

/**
 * The data that a {@link Cutover} has made. Immutable.
 *
 * @param systemId PostgreSQL's system identifier
 * @param timeline the timeline on which its WAL ends
 * @param release the major release of PostgreSQL
 * @param from for an upgrade: the end of the old WAL. Only a server with this end can keep its tables. While a restore
 *     is prepared: the WAL that the cluster had when it was ordered
 * @param checksum for an upgrade: the CRC-32C of the file with the new catalog
 */
public record NewData(long systemId, long timeline, int release, WalEnd from, long checksum) {
    public static final NewData NONE = new NewData(0, 0, 0, WalEnd.EMPTY, 0);

    /** No data has been made yet, but the present WAL is known to reach this end. */
    public static NewData replacing(WalEnd end) {
        return new NewData(0, 0, 0, end, 0);
    }
}
