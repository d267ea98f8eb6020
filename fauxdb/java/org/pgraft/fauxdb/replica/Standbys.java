package org.pgraft.fauxdb.replica;

import java.util.List;

/**
 * The state of the replication on a primary. Positions are bytes of WAL.
 *
 * @param version the version of the status at that time
 * @param primaryPosition what the primary has flushed; this includes all commits of FauxDB that have returned
 * @param positions what each standby has flushed
 * @param synchronous the number of standbys for which a commit waits
 */
record Standbys(long version, long primaryPosition, List<Long> positions, int synchronous) {
    int countAt(long position) {
        return (int) positions.stream().filter(flushed -> flushed >= position).count();
    }
}
