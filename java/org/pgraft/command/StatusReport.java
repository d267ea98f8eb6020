package org.pgraft.command;

import java.nio.ByteBuffer;

/**
 * Reports the status of a node to the leader. Body: node (4), term (8), applied index (8), store size (8), uptime (8),
 * server. Response: see {@code org.pgraft.engine.MemberView}. Immutable.
 *
 * @param node id of the node
 * @param term its term
 * @param appliedIndex highest index applied to its store
 * @param storeBytes size of its store, -1 if it is closed
 * @param uptimeMillis time since its engine started
 * @param server the status of its PostgreSQL server, see {@code org.pgraft.failover.service.FailoverService}; empty
 *     without failover
 */
public record StatusReport(
        int node, long term, long appliedIndex, long storeBytes, long uptimeMillis, ByteBuffer server)
        implements Request {
    @Override
    public ByteBuffer encode() {
        return Requests.header(op())
                .i32(node)
                .i64(term)
                .i64(appliedIndex)
                .i64(storeBytes)
                .i64(uptimeMillis)
                .bytes(server)
                .done();
    }

    static StatusReport read(WireReader in) throws PgraftException {
        return new StatusReport(in.i32(), in.i64(), in.i64(), in.i64(), in.i64(), in.bytes());
    }
}
