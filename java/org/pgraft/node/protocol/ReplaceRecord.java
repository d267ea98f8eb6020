package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.pgraft.node.proto.ConfigProtos.ConfigurationProto;
import org.pgraft.node.proto.FailoverProtos.FailoverStateProto;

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

    static ReplaceRecord readFailover(WireReader in) throws PgraftException {
        return failover(in.i64(), understood(in.bytes(), FailoverStateProto.parser()));
    }

    static ReplaceRecord readConfig(WireReader in) throws PgraftException {
        return config(in.i64(), understood(in.bytes(), ConfigurationProto.parser()));
    }

    /** A member that changes a state would drop the fields that it does not know. */
    private static ByteBuffer understood(ByteBuffer state, Parser<?> parser) throws PgraftException {
        UnknownFields.refuse(Messages.decodeStored(state, parser, "state"));
        return state;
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
