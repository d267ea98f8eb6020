package org.pgraft.store;

import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/** Which revisions can be read or compacted, with etcd's rules. Stateless. */
final class Revisions {
    private Revisions() {}

    /**
     * Resolves the revision of a read.
     *
     * @param wanted the requested revision, 0 for the newest
     * @throws PgraftException if it was compacted or does not exist yet
     */
    static long readable(long wanted, long newest, long compacted) throws PgraftException {
        if (wanted == 0) {
            return newest;
        }
        check(wanted, newest, compacted, wanted < compacted);
        return wanted;
    }

    /** @throws PgraftException if the revision was already compacted or does not exist yet */
    static void checkCompactable(long wanted, long newest, long compacted) throws PgraftException {
        check(wanted, newest, compacted, wanted <= compacted);
    }

    private static void check(long wanted, long newest, long compacted, boolean tooOld) throws PgraftException {
        if (wanted > newest) {
            throw notAvailable(wanted, "does not exist yet", "The store is at revision " + newest + ".");
        }
        if (tooOld) {
            throw notAvailable(wanted, "has been compacted", "The oldest available revision is " + compacted + ".");
        }
    }

    private static PgraftException notAvailable(long wanted, String problem, String detail) {
        return new PgraftException(SqlState.REVISION_NOT_KEPT, "revision " + wanted + " " + problem, detail, "");
    }
}
