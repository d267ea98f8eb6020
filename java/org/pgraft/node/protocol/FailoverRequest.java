package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.List;

/** Requests for the failover of the PostgreSQL primary, from the engine and from operators. Immutable. */
public sealed interface FailoverRequest extends Request {

    /** Lists the servers. Response: see {@code org.pgraft.database.health.status.ServerStatus}. */
    record Status() implements FailoverRequest {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).done();
        }
    }

    /** Lists the latest promotions. Response: see {@code org.pgraft.worker.engine.OperatorRequestHandler}. */
    record History() implements FailoverRequest {}

    /** What an operator orders; in the order of the wire codes. */
    enum Kind {
        /** Promote no other server from now on. */
        PAUSE,
        RESUME,
        /** Another server becomes the primary, and no commit is lost. */
        SWITCHOVER,
        /** A server becomes the primary, because there is none. */
        FAILOVER,
        /** A server replaces its data by a copy of the primary. */
        COPY,
        /** Promote no other server, and let all servers start without pgraft. */
        DISABLE,
        /** The servers restart one after the other. */
        RESTART,
        /** The same for those that need a restart. */
        RESTART_PENDING,
        CANCEL_RESTART,
        /** Another site takes over, and no commit is lost. The order names the site instead of a server. */
        SWITCH_SITE,
        /** As {@link #FAILOVER}, even if another server or the WAL archive has more WAL. */
        FORCE_FAILOVER,
        /** As {@link #COPY}, but the server deletes its files first. */
        DELETE_AND_COPY
    }

    /**
     * Records the order of an operator. Body: kind (1), name of the server, 1 if a loss is accepted (1). Response: 1 if
     * something was changed (1), name of the server, a warning or an empty text.
     *
     * @param server empty for any
     * @param acceptLoss of commits in a failover, and of logical slots in a planned change of the primary
     */
    record Order(Kind kind, String server, boolean acceptLoss) implements FailoverRequest {
        static Order read(WireReader in) throws PgraftException {
            final int kind = in.u8();
            if (kind >= Kind.values().length) {
                throw new PgraftException(
                        SqlState.NOT_SUPPORTED, "failover order " + kind + " is not supported by this node");
            }
            return new Order(Kind.values()[kind], in.text(), in.flag());
        }

        @Override
        public ByteBuffer encode() {
            return Requests.header(op())
                    .u8(kind.ordinal())
                    .text(server)
                    .flag(acceptLoss)
                    .done();
        }
    }

    /** Describes the last cutover. Response: a {@link NamedRow} for it, then one for each finding. */
    record CutoverStatus() implements FailoverRequest {}

    /**
     * Records an order for a cutover. Body: action, number of options (2), options. Response: a {@link NamedRow} with
     * its id.
     *
     * @param options texts of the form name=value
     */
    record CutoverOrder(String action, List<String> options) implements FailoverRequest {
        static CutoverOrder read(WireReader in) throws PgraftException {
            return new CutoverOrder(in.text(), in.list(WireReader::text));
        }
    }
}
