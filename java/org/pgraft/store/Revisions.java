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
        if (wanted > newest) {
            throw future(wanted, newest);
        }
        if (wanted < compacted) {
            throw compacted(wanted, compacted);
        }
        return wanted;
    }

    /** @throws PgraftException if the revision was already compacted or does not exist yet */
    static void checkCompactable(long wanted, long newest, long compacted) throws PgraftException {
        if (wanted > newest) {
            throw future(wanted, newest);
        }
        if (wanted <= compacted) {
            throw compacted(wanted, compacted);
        }
    }

    private static PgraftException future(long wanted, long newest) {
        return notAvailable("revision " + wanted + " does not exist yet", "The store is at revision " + newest + ".");
    }

    private static PgraftException compacted(long wanted, long compacted) {
        return notAvailable(
                "revision " + wanted + " has been compacted", "The oldest available revision is " + compacted + ".");
    }

    private static PgraftException notAvailable(String message, String detail) {
        return new PgraftException(SqlState.REVISION_NOT_KEPT, message, detail, "");
    }
}
