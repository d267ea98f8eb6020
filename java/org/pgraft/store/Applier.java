package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/**
 * Applies log entries in a write transaction.
 *
 * <p>The result depends only on the entry and the state before it, never on a clock, a random value or the local node.
 * So all nodes have the same state after each entry. A rejected request has an error as its response, the same on all
 * nodes. An entry that this node cannot decode has no result, because other members may have applied it. This and any
 * other failure is an exception: the transaction must then not be committed, and this object must not be used again.
 *
 * <p>Not thread-safe; apply thread only.
 */
record Applier(
        Tables tables,
        Counters counters,
        Dedupe dedupe,
        MemberTable members,
        LeaderLeaseTable leaderLease,
        RecordTable failover,
        RecordTable configuration,
        TtlLeases ttlLeases,
        KeyGrants keyGrants,
        Scratch scratch) {
    /** Records checked for pruning with each entry, in addition to two for each record that the entry wrote. */
    private static final int PRUNED_PER_ENTRY = 256;

    /** Records checked for pruning with an entry that compacts. */
    private static final int PRUNED_PER_COMPACTION = 20_000;

    /** Bytes of the batch result that are reserved for each request. */
    private static final int SHORT_RESPONSE_BYTES = 512;

    /**
     * Applies one entry. The caller writes the applied position. Several entries can have the same transaction.
     *
     * @throws LaterVersionException if this version does not understand the entry. The leader has decoded it, and the
     *     log has checksums, so there is no other reason
     */
    BatchResult apply(Txn<ByteBuffer> txn, LogPosition at, ByteBuffer entry) throws LaterVersionException {
        final Batch batch;
        final List<Request> requests;
        try {
            batch = Batch.decode(entry);
            requests = batch.decodeRequests();
        } catch (PgraftException e) {
            throw new LaterVersionException(
                    "log entry " + at.index() + " needs a later version of pgraft (" + e.getMessage() + ")");
        }
        if (members.retired(batch.node(), batch.start())) {
            return tooOld(batch, at);
        }
        return switch (dedupe.check(txn, batch)) {
            case REPEATED -> storedResult(txn, batch);
            case TOO_OLD -> tooOld(batch, at);
            case NEW -> {
                final BatchResult result =
                        new BatchResult(at.index(), at.term(), new Run(txn, at, batch).responses(requests));
                if (!members.retired(batch.node(), batch.start())) {
                    dedupe.store(txn, batch, result.encode());
                }
                yield result;
            }
        };
    }

    private BatchResult storedResult(Txn<ByteBuffer> txn, Batch batch) {
        final ByteBuffer stored = dedupe.result(txn, batch);
        final ByteBuffer copy =
                ByteBuffer.allocate(stored.remaining()).put(stored).flip();
        try {
            return BatchResult.decode(copy);
        } catch (PgraftException e) {
            throw CorruptFileException.unchecked("the stored result of a batch is invalid");
        }
    }

    private static BatchResult tooOld(Batch batch, LogPosition at) {
        final ByteBuffer unknown = Responses.error(new Failure(
                SqlState.OUTCOME_UNKNOWN,
                "the outcome of the request is unknown",
                "The request was proposed again, but its first result is no longer stored. It may have been applied.",
                ""));
        final List<ByteBuffer> responses = new ArrayList<>(batch.requests().size());
        batch.requests().forEach(request -> responses.add(unknown.duplicate()));
        return new BatchResult(at.index(), at.term(), responses);
    }

    @FunctionalInterface
    private interface Change {
        void apply() throws PgraftException, LaterVersionException;
    }

    /** The state while one entry is applied. */
    private final class Run {
        private final Txn<ByteBuffer> txn;
        private final LogPosition at;
        private final Batch batch;
        private final KeySpace keys;
        private final LeaseChanges ttlLeaseChanges;
        private final GrantChanges grants;
        private final Quota quota;
        private int bytesLeft;
        private long toPrune = PRUNED_PER_ENTRY;

        Run(Txn<ByteBuffer> txn, LogPosition at, Batch batch) {
            this.txn = txn;
            this.at = at;
            this.batch = batch;
            this.keys = new KeySpace(tables, txn, scratch, counters, ttlLeases);
            this.ttlLeaseChanges = new LeaseChanges(txn, keys, ttlLeases, counters, batch.timeMillis());
            this.grants = new GrantChanges(txn, keyGrants, counters);
            this.quota = new Quota(keys, counters);
        }

        List<ByteBuffer> responses(List<Request> requests) throws LaterVersionException {
            final List<ByteBuffer> responses = new ArrayList<>(requests.size());
            bytesLeft = Limits.BATCH_RESULT_BYTES_MAX - requests.size() * SHORT_RESPONSE_BYTES;
            try (keys) {
                for (Request request : requests) {
                    final ByteBuffer response = respond(request);
                    bytesLeft -= Math.max(0, response.remaining() - SHORT_RESPONSE_BYTES);
                    responses.add(response);
                }
                keys.prune(toPrune + 2 * keys.recordsWritten());
                quota.trimHistory();
            }
            return responses;
        }

        private ByteBuffer respond(Request request) throws LaterVersionException {
            try {
                return apply((Op.Log) request.op(), grants.authorize(request));
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            }
        }

        private ByteBuffer apply(Op.Log op, Request request) throws PgraftException, LaterVersionException {
            return switch (op) {
                case PUT -> put((Request.Put) request);
                case DELETE -> delete((Request.Delete) request);
                case TXN -> transaction((Request.Txn) request);
                case COMPACT -> compact(((Request.Compact) request).revision());
                case RESET -> reset();
                case LOG_APPEND -> append((Request.LogAppend) request);
                case LEASE_GRANT -> ttlLeaseChanges.grant((LeaseRequest.Grant) request);
                case LEASE_REVOKE -> ttlLeaseChanges.revoke((LeaseRequest.Revoke) request);
                case KEY_GRANT -> changed(grants.grant((GrantRequest.Grant) request));
                case KEY_REVOKE -> changed(grants.revoke((GrantRequest.Revoke) request));
                case KEY_ENFORCE -> changed(grants.enforce((GrantRequest.Enforce) request));
                case CONFIRM_VERSION -> changed(confirm(((AdminRequest.ConfirmVersion) request).version()));
                case ACQUIRE -> internal(() -> leaderLease.acquire(txn, (Request.Acquire) request, at.term()));
                case RELEASE -> internal(() -> leaderLease.release(txn, (Request.Release) request));
                case NODE_START -> internal(() -> startNode((Request.NodeStart) request));
                case NODE_REMOVED -> internal(() -> removeNode((Request.NodeRemoved) request));
                case SET_QUOTA -> internal(() -> setQuota(((Request.SetQuota) request).bytes()));
                case LEASE_EXPIRE -> internal(() -> ttlLeaseChanges.expire((LeaseRequest.Expire) request, at.term()));
                case FAILOVER -> internal(() -> failover.replace(txn, (ReplaceRecord) request));
                case CONFIG -> internal(() -> configuration.replace(txn, (ReplaceRecord) request));
            };
        }

        /** Applies a request of the engine. The response is always the index of the entry. */
        private ByteBuffer internal(Change change) throws PgraftException, LaterVersionException {
            change.apply();
            return Responses.number(at.index());
        }

        private ByteBuffer changed(boolean changed) {
            return Responses.begin().flag(changed).done();
        }

        private boolean confirm(Version version) throws PgraftException, LaterVersionException {
            MemberTable.requireVersion(members.all(), version);
            return counters.raise(version);
        }

        /** A new cluster has the version of its first member. */
        private void startNode(Request.NodeStart start) throws PgraftException, LaterVersionException {
            if (members.all().isEmpty()) {
                counters.raise(start.version());
            }
            members.start(txn, start, counters.version());
        }

        private void removeNode(Request.NodeRemoved removed) {
            members.remove(txn, removed);
            dedupe.removeNode(txn, removed.node());
        }

        private ByteBuffer put(Request.Put put) throws PgraftException {
            ttlLeaseChanges.checkPut(put.lease());
            quota.check(put.key(), put.value(), put.lease());
            final long revision = counters.get(Counter.REVISION) + 1;
            keys.put(put.key(), put.value(), put.lease(), revision, 0, batch.timeMillis());
            counters.set(Counter.REVISION, revision);
            return Responses.number(revision);
        }

        private ByteBuffer delete(Request.Delete delete) {
            long revision = counters.get(Counter.REVISION);
            final int deleted = keys.delete(delete.keys(), revision + 1, 0, batch.timeMillis());
            if (deleted > 0) {
                counters.set(Counter.REVISION, ++revision);
            }
            return Responses.begin().i64(revision).i64(deleted).done();
        }

        private ByteBuffer transaction(Request.Txn request) throws PgraftException {
            final int bytesMax = Math.min(Limits.RESPONSE_BYTES_MAX, bytesLeft);
            try {
                return new Transaction(keys, ttlLeaseChanges, quota, counters, batch.timeMillis())
                        .run(request, bytesMax);
            } catch (PgraftException e) {
                if (bytesMax < Limits.RESPONSE_BYTES_MAX
                        && e.failure().sqlState().equals(SqlState.LIMIT_EXCEEDED)) {
                    throw new PgraftException(
                            SqlState.NOT_ACCEPTED,
                            "the combined results of concurrent requests are too long",
                            "This request did not change anything.",
                            "Retry the request.");
                }
                throw e;
            }
        }

        private ByteBuffer compact(long wanted) throws PgraftException {
            final long newest = counters.get(Counter.REVISION);
            final long target = wanted == 0 ? newest : wanted;
            if (target < 0) {
                throw new PgraftException(SqlState.BAD_ARGUMENT, "revision must not be negative");
            }
            if (wanted != 0) {
                Revisions.checkCompactable(wanted, newest, counters.get(Counter.COMPACTED));
            }
            counters.set(Counter.COMPACTED, target);
            toPrune = PRUNED_PER_COMPACTION;
            return Responses.number(target);
        }

        private ByteBuffer reset() {
            long revision = counters.get(Counter.REVISION);
            long deleted = 0;
            if (counters.get(Counter.KEYS) > 0) {
                deleted = keys.clear(++revision);
            }
            return Responses.begin().i64(deleted).i64(revision).done();
        }

        private ByteBuffer append(Request.LogAppend append) throws PgraftException {
            if (batch.requests().size() != 1) {
                throw new PgraftException(
                        SqlState.BAD_ARGUMENT, "an append to the log must be the only request of its entry");
            }
            if (append.term() != Request.LogAppend.ANY_TERM && append.term() != at.term()) {
                throw new PgraftException(
                        SqlState.WRONG_STATE,
                        "the entry was created for term " + append.term() + ", but the log is in term " + at.term(),
                        "All members reject the entry.",
                        "Read the current term with pgraft_get_term().");
            }
            return Responses.number(at.index());
        }

        private void setQuota(long bytes) throws PgraftException {
            if (bytes <= 0) {
                throw new PgraftException(SqlState.BAD_ARGUMENT, "quota must be positive");
            }
            counters.set(Counter.QUOTA, bytes);
        }
    }
}
