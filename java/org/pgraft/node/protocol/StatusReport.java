package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.pgraft.node.proto.PeerProtos.StatusReportProto;

/**
 * Reports the status of a node to the leader. Body: {@link StatusReportProto}. Response: {@code ClusterStatusProto}.
 * Immutable.
 *
 * @param node id of the node
 * @param term its term
 * @param appliedIndex highest index applied to its store
 * @param storeBytes size of its store, -1 if it is closed
 * @param uptimeMillis time since its engine started
 * @param server the status of its PostgreSQL server, see {@code org.pgraft.database.rules.FailoverReport}; empty
 *     without failover
 */
public record StatusReport(
        int node, long term, long appliedIndex, long storeBytes, long uptimeMillis, ByteBuffer server)
        implements Request {
    @Override
    public ByteBuffer encode() {
        final StatusReportProto.Builder out = StatusReportProto.newBuilder()
                .setNode(node)
                .setTerm(term)
                .setAppliedIndex(appliedIndex)
                .setStoreBytes(storeBytes)
                .setUptimeMillis(uptimeMillis)
                .setServer(ByteString.copyFrom(server.duplicate()));
        return Requests.header(op()).message(out).done();
    }

    static StatusReport read(WireReader body) throws PgraftException {
        final StatusReportProto in = body.message(StatusReportProto.parser());
        return new StatusReport(
                in.getNode(),
                in.getTerm(),
                in.getAppliedIndex(),
                in.getStoreBytes(),
                in.getUptimeMillis(),
                in.getServer().asReadOnlyByteBuffer());
    }
}
