package org.pgraft.database.rules;

import java.nio.ByteBuffer;
import org.pgraft.node.proto.FailoverProtos.FailoverReportProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;

/**
 * What a node sends to the leader in each round. The answer is a {@link LeaderView}. Immutable.
 *
 * @param needsRestart whether the server needs to restart
 * @param archivedTimeline the latest timeline that the node has found in the WAL archive; 0 for none
 * @param flushed how much WAL the servers have flushed, as far as the node knows
 */
public record FailoverReport(ServerReport server, boolean needsRestart, long archivedTimeline, FlushedWal flushed) {
    /** The binary format of the report. */
    public ByteBuffer encode() {
        return Messages.encode(ReportCodec.write(this));
    }

    /** @throws PgraftException if the bytes are malformed */
    public static FailoverReport decode(ByteBuffer bytes) throws PgraftException {
        return ReportCodec.read(Messages.decode(bytes, FailoverReportProto.parser(), "report of a server"));
    }
}
