package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.Optional;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Authorized;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;

/**
 * Changes the grants on keys, and checks the grants version of requests. Every change increments the version. So the
 * rights that a session has checked at a version are valid as long as the version is the same.
 *
 * <p>Not thread-safe; valid only during its write transaction.
 */
record GrantChanges(Txn<ByteBuffer> txn, KeyGrants grants, Counters counters) {
    /**
     * @return whether the grants changed, as in the other methods
     * @throws PgraftException if there are too many grants
     */
    boolean grant(GrantRequest.Grant request) throws PgraftException {
        final int before = grants.rights(request.role(), request.prefix());
        if (before == 0 && grants.count() >= Limits.GRANTS_MAX) {
            throw new PgraftException(
                    SqlState.LIMIT_EXCEEDED,
                    "too many grants on keys",
                    "The limit is " + Limits.GRANTS_MAX + ".",
                    "Grant access to shorter prefixes, or to group roles.");
        }
        return set(request.role(), request.prefix(), before, before | request.rights());
    }

    boolean revoke(GrantRequest.Revoke request) {
        final int before = grants.rights(request.role(), request.prefix());
        return set(request.role(), request.prefix(), before, before & ~request.rights());
    }

    boolean enforce(GrantRequest.Enforce request) {
        final long enforced = request.enforced() ? 1 : 0;
        if (counters.get(Counter.GRANTS_ENFORCED) == enforced) {
            return false;
        }
        counters.set(Counter.GRANTS_ENFORCED, enforced);
        counters.add(Counter.GRANTS_VERSION, 1);
        return true;
    }

    private boolean set(ByteBuffer role, ByteBuffer prefix, int before, int after) {
        if (before == after) {
            return false;
        }
        counters.add(Counter.GRANTS_VERSION, 1);
        grants.write(txn, role, prefix, after, counters.get(Counter.GRANTS_VERSION));
        return true;
    }

    /**
     * Checks a request and returns it without its envelope.
     *
     * @throws PgraftException if the request needs a grant on keys, and its grants version is missing or outdated
     */
    Request authorize(Request request) throws PgraftException {
        return authorize(request, counters.get(Counter.GRANTS_ENFORCED) != 0, counters.get(Counter.GRANTS_VERSION));
    }

    /**
     * Checks a request and returns it without its envelope.
     *
     * @param enforced whether grants are enforced
     * @param version the current version of the grants
     */
    static Request authorize(Request request, boolean enforced, long version) throws PgraftException {
        final Optional<Authorized> envelope =
                request instanceof Authorized authorized ? Optional.of(authorized) : Optional.empty();
        if (enforced && request.op().access() == Op.Access.KEYS) {
            final boolean valid = envelope.map(of -> of.version() == Authorized.EXEMPT || of.version() == version)
                    .orElse(false);
            if (!valid) {
                throw new PgraftException(
                        SqlState.GRANTS_CHANGED,
                        "the grants on keys changed during the request",
                        "Nothing was changed.",
                        "Retry the request.");
            }
        }
        return envelope.map(Authorized::request).orElse(request);
    }
}
