package org.pgraft.node.protocol;

import java.nio.ByteBuffer;

/**
 * Replaces a replicated record if it still has the previous version. Body: new version (8), state. Response: log index
 * (8). Immutable.
 *
 * @param op selects the record
 */
public record ReplaceRecord(Op.Log op, long version, ByteBuffer state) implements Request {
    /** Replaces the state of failover. */
    public static ReplaceRecord failover(long version, ByteBuffer state) {
        return new ReplaceRecord(Op.Log.FAILOVER, version, state);
    }

    /** Replaces the configuration of the cluster. */
    public static ReplaceRecord config(long version, ByteBuffer state) {
        return new ReplaceRecord(Op.Log.CONFIG, version, state);
    }

    @Override
    public ByteBuffer encode() {
        return Requests.header(op).i64(version).bytes(state).done();
    }

    @Override
    public String describe() {
        return "version " + version;
    }
}
