package org.pgraft.node.protocol;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import org.pgraft.node.proto.MemberProtos.AcquireProto;
import org.pgraft.node.proto.MemberProtos.NodeRemovedProto;
import org.pgraft.node.proto.MemberProtos.NodeStartProto;
import org.pgraft.node.proto.MemberProtos.ReleaseProto;
import org.pgraft.shared.version.Version;

/**
 * A request from a session or from the engine. Wire format: version (1 byte), operation (1), body. Each record
 * documents its body and the body of its response, with sizes in bytes; "key", "text" and the like are byte strings
 * with a 4-byte length. {@link Requests#decode} checks all limits, so an instance is always valid.
 *
 * <p>This interface contains the requests on keys and those that the engine sends. The others are in
 * {@link LeaseRequest}, {@link GrantRequest} and {@link AdminRequest}.
 *
 * <p>Immutable. Byte buffers are views of the received bytes; their positions must not be changed.
 */
public interface Request {
    /** Version of the wire format. */
    int VERSION = 1;

    /** What the request asks for. */
    default Op op() {
        return Requests.op(getClass());
    }

    /** The wire format. Supported only by requests that the engine sends; sessions encode theirs in C. */
    default ByteBuffer encode() {
        throw new UnsupportedOperationException(op() + " is only sent by sessions");
    }

    /** Keys and numbers of the request for the list of log entries. Never contains values. */
    default String describe() {
        return "";
    }

    /**
     * Stores a value. Body: key, value, lease (8, {@link LeaseRequest#NONE} for none), flags (1, zero). Response:
     * revision (8).
     */
    record Put(ByteBuffer key, ByteBuffer value, long lease) implements Request, TxnOp {
        @Override
        public String describe() {
            return Describe.key(key);
        }

        static Put read(WireReader in) throws PgraftException {
            final Put put = new Put(in.bytes(), in.bytes(), in.i64());
            in.flags(0);
            Checks.key(put.key);
            Checks.value(put.value);
            return put;
        }
    }

    /** Deletes keys. Body: key, range end, flags (1, zero). Response: revision (8), number of deleted keys (8). */
    record Delete(KeyRange keys) implements Request, TxnOp {
        @Override
        public String describe() {
            return Describe.range(keys);
        }

        static Delete read(WireReader in) throws PgraftException {
            final KeyRange keys = KeyRange.read(in);
            in.flags(0);
            keys.check();
            return new Delete(keys);
        }
    }

    /**
     * Evaluates comparisons and executes one of two lists of operations. Body: number of comparisons (2), comparisons;
     * number of operations if all are true (2), operations; number of operations otherwise (2), operations. Response:
     * succeeded (1), revision (8), number of results (2), results.
     */
    record Txn(List<Comparison> comparisons, List<TxnOp> success, List<TxnOp> failure) implements Request {
        @Override
        public String describe() {
            return Describe.txn(this);
        }

        static Txn read(WireReader in) throws PgraftException {
            final List<Comparison> comparisons = in.list(Comparison::read);
            Checks.count(comparisons.size(), Limits.TXN_OPS_MAX, "comparisons");
            final List<TxnOp> success = readOps(in);
            final List<TxnOp> failure = readOps(in);
            final boolean onlyPuts = comparisons.isEmpty()
                    && failure.isEmpty()
                    && success.stream().allMatch(Put.class::isInstance);
            if (!onlyPuts) {
                Checks.count(success.size(), Limits.TXN_OPS_MAX, "operations");
                Checks.count(failure.size(), Limits.TXN_OPS_MAX, "operations");
            }
            Checks.distinct(success);
            Checks.distinct(failure);
            return new Txn(comparisons, success, failure);
        }

        private static List<TxnOp> readOps(WireReader in) throws PgraftException {
            final List<TxnOp> ops = in.list(TxnOp::read);
            Checks.count(ops.size(), Limits.PUTS_MAX, "operations");
            return ops;
        }
    }

    /**
     * Reads keys on the leader. Body: key, range end, limit (8), revision (8, 0 for the current one), flags (1: bit 0
     * keys only, bit 1 count only). Response: the store's revision (8), count (8), more (1), number of keys (4), keys.
     */
    record Range(KeyRange keys, long limit, long revision, boolean keysOnly, boolean countOnly)
            implements Request, TxnOp {
        /** The same range at another revision. */
        public Range at(long other) {
            return new Range(keys, limit, other, keysOnly, countOnly);
        }

        static Range read(WireReader in) throws PgraftException {
            final KeyRange keys = KeyRange.read(in);
            final long limit = in.i64();
            final long revision = in.i64();
            final int flags = in.flags(1 | 2);
            keys.check();
            if (limit < 0 || revision < 0) {
                throw new PgraftException(SqlState.BAD_ARGUMENT, "limit and revision must not be negative");
            }
            return new Range(keys, limit, revision, (flags & 1) != 0, (flags & 2) != 0);
        }
    }

    /**
     * Removes history up to a revision. Body: revision (8, 0 for the current one). Response: compacted revision (8).
     */
    record Compact(long revision) implements Request {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).i64(revision).done();
        }

        @Override
        public String describe() {
            return "revision " + revision;
        }
    }

    /** Deletes all keys. Response: number of deleted keys (8), revision (8). */
    record Reset() implements Request {}

    /**
     * Appends a log entry that changes no key. It is rejected if the entry's Raft term is not {@code term}, unless that
     * is {@link #ANY_TERM}. Body: term (8), data. Response: log index (8).
     */
    record LogAppend(long term, ByteBuffer data) implements Request {
        /** Accepts every term. */
        public static final long ANY_TERM = 0;

        @Override
        public String describe() {
            return StandardCharsets.UTF_8.decode(data.duplicate()).toString();
        }

        static LogAppend read(WireReader in) throws PgraftException {
            final LogAppend append = new LogAppend(in.i64(), in.bytes());
            Checks.value(append.data);
            return append;
        }
    }

    /** A new leader acquires the leader lease. Body: {@link AcquireProto}. */
    record Acquire(int node, long term, long leaseMillis) implements Request {
        @Override
        public ByteBuffer encode() {
            final AcquireProto.Builder out =
                    AcquireProto.newBuilder().setNode(node).setTerm(term).setLeaseMillis(leaseMillis);
            return Requests.header(op()).message(out).done();
        }

        @Override
        public String describe() {
            return "node " + node + " term " + term + " for " + leaseMillis + " ms";
        }

        static Acquire read(WireReader body) throws PgraftException {
            final AcquireProto in = UnknownFields.refuse(body.message(AcquireProto.parser()));
            return new Acquire(in.getNode(), in.getTerm(), in.getLeaseMillis());
        }
    }

    /** The leader releases the leader lease. Body: {@link ReleaseProto}. */
    record Release(int node, long term) implements Request {
        @Override
        public ByteBuffer encode() {
            final ReleaseProto.Builder out =
                    ReleaseProto.newBuilder().setNode(node).setTerm(term);
            return Requests.header(op()).message(out).done();
        }

        @Override
        public String describe() {
            return "node " + node + " term " + term;
        }

        static Release read(WireReader body) throws PgraftException {
            final ReleaseProto in = UnknownFields.refuse(body.message(ReleaseProto.parser()));
            return new Release(in.getNode(), in.getTerm());
        }
    }

    /**
     * A node started. Rejected if the node is known with another directory, or with a newer state of this one. Body:
     * {@link NodeStartProto}.
     */
    record NodeStart(
            int node, UUID directory, long start, long previous, String host, int port, String name, Version version)
            implements Request {
        /** The same start with another address. */
        public NodeStart at(InetSocketAddress address) {
            return new NodeStart(
                    node, directory, start, previous, address.getHostString(), address.getPort(), name, version);
        }

        @Override
        public ByteBuffer encode() {
            final NodeStartProto.Builder out = NodeStartProto.newBuilder()
                    .setNode(node)
                    .setDirectory(Messages.directory(directory))
                    .setStart(start)
                    .setPrevious(previous)
                    .setHost(host)
                    .setPort(port)
                    .setName(name)
                    .setVersion(version.number());
            return Requests.header(op()).message(out).done();
        }

        @Override
        public String describe() {
            return "node " + node;
        }

        static NodeStart read(WireReader body) throws PgraftException {
            final NodeStartProto in = UnknownFields.refuse(body.message(NodeStartProto.parser()));
            return new NodeStart(
                    in.getNode(),
                    Messages.uuid(in.getDirectory()),
                    in.getStart(),
                    in.getPrevious(),
                    in.getHost(),
                    in.getPort(),
                    in.getName(),
                    new Version(in.getVersion()));
        }
    }

    /** A node was removed from the cluster. Body: {@link NodeRemovedProto}. */
    record NodeRemoved(int node, String host, int port) implements Request {
        @Override
        public ByteBuffer encode() {
            final NodeRemovedProto.Builder out =
                    NodeRemovedProto.newBuilder().setNode(node).setHost(host).setPort(port);
            return Requests.header(op()).message(out).done();
        }

        @Override
        public String describe() {
            return "node " + node;
        }

        static NodeRemoved read(WireReader body) throws PgraftException {
            final NodeRemovedProto in = UnknownFields.refuse(body.message(NodeRemovedProto.parser()));
            return new NodeRemoved(in.getNode(), in.getHost(), in.getPort());
        }
    }

    /** Changes the quota of the store. Body: bytes (8). */
    record SetQuota(long bytes) implements Request {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).i64(bytes).done();
        }

        @Override
        public String describe() {
            return bytes + " bytes";
        }
    }

    /** Asks how far the leader's store is. Response: revision (8), log index at which it had that revision (8). */
    record Barrier() implements Request {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).done();
        }
    }

    /** The name of the operation in lower case. */
    default String type() {
        return op().type();
    }
}
