package org.pgraft.node.protocol;

import static org.pgraft.shared.version.Version.V1_0;

import java.util.Locale;
import org.pgraft.shared.version.Version;

/**
 * The operations, grouped by the component that carries them out. Each group has one {@code switch} without a default
 * branch, so the compiler reports an operation that is not implemented.
 *
 * <p>Codes are part of the wire format and of the log: never change or reuse one. {@code native/shmem/protocol.h} has
 * the same codes; {@code WireHeaderTest} compares them. Code 11 is {@link Authorized}.
 */
public sealed interface Op {
    /**
     * Replicated: every member applies the request to its store, in the order of the log
     * ({@code org.pgraft.store.Applier}). The next free code is 16.
     */
    enum Log implements Op {
        PUT(1, V1_0, Access.KEYS, Request.Put.class, Request.Put::read),
        DELETE(2, V1_0, Access.KEYS, Request.Delete.class, Request.Delete::read),
        TXN(3, V1_0, Access.KEYS, Request.Txn.class, Request.Txn::read),
        COMPACT(5, V1_0, Access.SESSION, Request.Compact.class, in -> new Request.Compact(in.i64())),
        RESET(6, V1_0, Access.KEYS, Request.Reset.class, in -> new Request.Reset()),
        LEASE_GRANT(7, V1_0, Access.SESSION, LeaseRequest.Grant.class, LeaseRequest.Grant::read),
        LEASE_REVOKE(8, V1_0, Access.SESSION, LeaseRequest.Revoke.class, in -> new LeaseRequest.Revoke(in.i64())),
        LOG_APPEND(10, V1_0, Access.SESSION, Request.LogAppend.class, Request.LogAppend::read),
        KEY_GRANT(12, V1_0, Access.SESSION, GrantRequest.Grant.class, GrantRequest.Grant::read),
        KEY_REVOKE(13, V1_0, Access.SESSION, GrantRequest.Revoke.class, GrantRequest.Revoke::read),
        KEY_ENFORCE(14, V1_0, Access.SESSION, GrantRequest.Enforce.class, in -> new GrantRequest.Enforce(in.flag())),
        CONFIRM_VERSION(15, V1_0, Access.SESSION, AdminRequest.ConfirmVersion.class, AdminRequest.ConfirmVersion::read),
        ACQUIRE(20, V1_0, Access.ENGINE, Request.Acquire.class, Request.Acquire::read),
        RELEASE(21, V1_0, Access.ENGINE, Request.Release.class, Request.Release::read),
        NODE_START(22, V1_0, Access.ENGINE, Request.NodeStart.class, Request.NodeStart::read),
        NODE_REMOVED(23, V1_0, Access.ENGINE, Request.NodeRemoved.class, Request.NodeRemoved::read),
        SET_QUOTA(24, V1_0, Access.ENGINE, Request.SetQuota.class, in -> new Request.SetQuota(in.i64())),
        LEASE_EXPIRE(25, V1_0, Access.ENGINE, LeaseRequest.Expire.class, LeaseRequest.Expire::read),
        FAILOVER(26, V1_0, Access.ENGINE, ReplaceRecord.class, ReplaceRecord::readFailover),
        CONFIG(27, V1_0, Access.ENGINE, ReplaceRecord.class, ReplaceRecord::readConfig);

        private final Version since;
        private final Format format;

        Log(
                int code,
                Version since,
                Access access,
                Class<? extends Request> request,
                WireReader.Element<Request> body) {
            this.since = since;
            this.format = new Format(code, access, request, body);
        }

        /** The version that the cluster must have before a member may propose the operation. */
        public Version since() {
            return since;
        }

        @Override
        public Format format() {
            return format;
        }
    }

    /**
     * Answered by the leader under its lease, without a log entry
     * ({@code org.pgraft.worker.engine.LeaderRequestHandler}).
     */
    enum Leader implements Op {
        RANGE(4, Access.KEYS, Request.Range.class, Request.Range::read),
        LEASE_KEEP_ALIVE(30, Access.SESSION, LeaseRequest.KeepAlive.class, in -> new LeaseRequest.KeepAlive(in.i64())),
        LEASE_LIST(31, Access.SESSION, LeaseRequest.ListAll.class, in -> new LeaseRequest.ListAll()),
        LEASE_KEYS(32, Access.SESSION, LeaseRequest.Keys.class, in -> new LeaseRequest.Keys(in.i64())),
        STATUS_REPORT(33, Access.ENGINE, StatusReport.class, StatusReport::read),
        FAILOVER_STATUS(34, Access.SESSION, FailoverRequest.Status.class, in -> new FailoverRequest.Status()),
        FAILOVER_HISTORY(35, Access.SESSION, FailoverRequest.History.class, in -> new FailoverRequest.History()),
        CUTOVER_STATUS(
                37, Access.SESSION, FailoverRequest.CutoverStatus.class, in -> new FailoverRequest.CutoverStatus()),
        BARRIER(40, Access.SESSION, Request.Barrier.class, in -> new Request.Barrier());

        private final Format format;

        Leader(int code, Access access, Class<? extends Request> request, WireReader.Element<Request> body) {
            this.format = new Format(code, access, request, body);
        }

        @Override
        public Format format() {
            return format;
        }
    }

    /**
     * Changes the members, the leader or the PostgreSQL primary; the leader coordinates it
     * ({@code org.pgraft.worker.engine.LeaderRequestHandler}).
     */
    enum Membership implements Op {
        ADD_LEARNER(
                56, AdminRequest.AddLearner.class, in -> new AdminRequest.AddLearner(in.i32(), in.text(), in.i32())),
        ADD_NODE(42, AdminRequest.AddNode.class, in -> new AdminRequest.AddNode(in.i32(), in.text(), in.i32())),
        REMOVE_NODE(43, AdminRequest.RemoveNode.class, in -> new AdminRequest.RemoveNode(in.i32(), in.flag())),
        FAILOVER_ORDER(36, FailoverRequest.Order.class, FailoverRequest.Order::read),
        CUTOVER_ORDER(38, FailoverRequest.CutoverOrder.class, FailoverRequest.CutoverOrder::read),
        TRANSFER(49, AdminRequest.Transfer.class, in -> new AdminRequest.Transfer(in.i32())),
        REPLACE_NODE(
                55,
                AdminRequest.ReplaceNode.class,
                in -> new AdminRequest.ReplaceNode(in.i32(), in.i32(), in.text(), in.i32()));

        private final Format format;

        Membership(int code, Class<? extends Request> request, WireReader.Element<Request> body) {
            this.format = new Format(code, Access.SESSION, request, body);
        }

        @Override
        public Format format() {
            return format;
        }
    }

    /** Carried out by the node that receives it ({@code org.pgraft.worker.engine.RequestRouter}). */
    enum Local implements Op {
        INIT(41, AdminRequest.Init.class, in -> new AdminRequest.Init()),
        LOG_WAIT(44, AdminRequest.LogWait.class, in -> new AdminRequest.LogWait(in.flag(), in.i64())),
        LOG_LIST(46, AdminRequest.LogList.class, in -> new AdminRequest.LogList(in.i64(), in.i32())),
        SEND_CREDENTIALS(57, AdminRequest.SendCredentials.class, in -> new AdminRequest.SendCredentials()),
        CONFIG_CHANGE(58, ConfigRequest.Change.class, ConfigRequest.Change::read),
        CONFIG_STATUS(59, ConfigRequest.Status.class, in -> new ConfigRequest.Status()),
        CONFIG_HISTORY(60, ConfigRequest.History.class, in -> new ConfigRequest.History()),
        RECOVER(61, AdminRequest.Recover.class, in -> new AdminRequest.Recover(in.text())),
        CHECK_PORT(62, AdminRequest.CheckPort.class, in -> new AdminRequest.CheckPort(in.text(), in.i32())),
        TEST(47, AdminRequest.Test.class, in -> new AdminRequest.Test()),
        SET_DEBUG(48, AdminRequest.SetDebug.class, in -> new AdminRequest.SetDebug(in.flag())),
        SNAPSHOT(50, AdminRequest.Snapshot.class, in -> new AdminRequest.Snapshot()),
        HASH(51, AdminRequest.Hash.class, in -> new AdminRequest.Hash(in.i64())),
        BACKUP(52, AdminRequest.Backup.class, in -> new AdminRequest.Backup(in.flag(), in.text())),
        BACKUP_VERIFY(53, AdminRequest.BackupVerify.class, in -> new AdminRequest.BackupVerify(in.text())),
        RESTORE(54, AdminRequest.Restore.class, in -> new AdminRequest.Restore(in.text()));

        private final Format format;

        Local(int code, Class<? extends Request> request, WireReader.Element<Request> body) {
            this.format = new Format(code, Access.SESSION, request, body);
        }

        @Override
        public Format format() {
            return format;
        }
    }

    /** Who may send a request. */
    enum Access {
        /** Sessions; while grants are enforced, only with a grant on the keys (see {@link Authorized}). */
        KEYS,
        /** Sessions. The SQL functions are protected by PostgreSQL's own privileges. */
        SESSION,
        /** The engine only. */
        ENGINE
    }

    /**
     * How an operation is encoded.
     *
     * @param code the code on the wire
     * @param access who may send it
     * @param request the class of its requests
     * @param body reads what follows the code, and checks its limits
     */
    record Format(int code, Access access, Class<? extends Request> request, WireReader.Element<Request> body) {}

    Format format();

    /** The name of the enum constant. */
    String name();

    default int code() {
        return format().code();
    }

    default Access access() {
        return format().access();
    }

    /** The name in messages and in the list of log entries. */
    default String type() {
        return name().toLowerCase(Locale.ROOT);
    }
}
