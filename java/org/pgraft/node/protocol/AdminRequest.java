package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import org.pgraft.shared.version.Version;

/**
 * Requests of administrators about the cluster, its members, and the log, store and backups of one node. Where no
 * response is documented, it is 1 (1 byte). Immutable.
 */
public sealed interface AdminRequest extends Request {
    /** Creates a cluster with this node as its first member. */
    record Init() implements AdminRequest {}

    /** Creates a cluster from a backup. Body: path. */
    record Restore(String path) implements AdminRequest {}

    /**
     * Lists the survivors of a lost majority, or continues with one of them. Body: name. Response: a {@link NamedRow}
     * for each member.
     *
     * @param founder the name of the member that continues; empty to change nothing
     */
    record Recover(String founder) implements AdminRequest {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).text(founder).done();
        }
    }

    /** Adds a member. Body: node (4), host, port (4). */
    record AddNode(int node, String host, int port) implements AdminRequest {}

    /** Adds a member without a vote. */
    record AddLearner(int node, String host, int port) implements AdminRequest {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).i32(node).text(host).i32(port).done();
        }
    }

    /** Sends the shared credentials of this node to the other members. */
    record SendCredentials() implements AdminRequest {}

    /** Replaces a member. Body: old node (4), new node (4), host, port (4). */
    record ReplaceNode(int old, int node, String host, int port) implements AdminRequest {}

    /**
     * Removes a member. Body: node (4), force (1).
     *
     * @param force also if it is the primary
     */
    record RemoveNode(int node, boolean force) implements AdminRequest {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).i32(node).flag(force).done();
        }
    }

    /**
     * Raises the version of the cluster. Body: version as text. Response: 1 if it was lower (1).
     *
     * @param version the version that all members must run
     */
    record ConfirmVersion(Version version) implements AdminRequest {
        @Override
        public String describe() {
            return version.toString();
        }

        /**
         * Checks that this node has the version. Otherwise false records of the members could stop all of them.
         *
         * @throws PgraftException if it is older
         */
        public void requireKnown() throws PgraftException {
            if (version.isAfter(Version.CURRENT)) {
                throw new PgraftException(
                        SqlState.WRONG_STATE,
                        "not all members run pgraft " + version + "; one runs " + Version.CURRENT);
            }
        }

        static ConfirmVersion read(WireReader in) throws PgraftException {
            try {
                return new ConfirmVersion(Version.parse(in.text()));
            } catch (IllegalArgumentException e) {
                throw new PgraftException(
                        SqlState.BAD_ARGUMENT,
                        e.getMessage(),
                        "",
                        "Use a version without a patch number, such as 1.0.");
            }
        }
    }

    /** Transfers leadership. Body: node (4), 0 for any. */
    record Transfer(int node) implements AdminRequest {}

    /** Waits until a log index is committed or applied on this node. Body: 0 committed, 1 applied (1), index (8). */
    record LogWait(boolean applied, long index) implements AdminRequest {}

    /**
     * Reads entries of this node's log. Body: first index (8, 0 for the oldest entry), limit (4). Response:
     * {@link NamedRow}s.
     */
    record LogList(long from, int limit) implements AdminRequest {}

    /** Tests this node. Response: passed (1), report. */
    record Test() implements AdminRequest {}

    /** Connects to a TCP port, and sends nothing. Body: host, port (4). Response: the error, or an empty text. */
    record CheckPort(String host, int port) implements AdminRequest {}

    /** Turns debug messages on or off. Body: 1 or 0 (1). */
    record SetDebug(boolean enabled) implements AdminRequest {}

    /** Takes a snapshot of this node's store. Response: log index of the snapshot (8). */
    record Snapshot() implements AdminRequest {}

    /**
     * Computes a checksum of this node's keys. Body: revision (8, 0 for the current one). Response: revision (8), hash
     * (8).
     */
    record Hash(long revision) implements AdminRequest {}

    /**
     * Writes a backup to a file on the server. Body: local (1), path. Response: a {@link NamedRow}.
     *
     * @param local whether no other node is asked. Otherwise the state is at least as new as the leader's was
     */
    record Backup(boolean local, String path) implements AdminRequest {}

    /** Reads and verifies a backup. Body: path. Response: a {@link NamedRow}. */
    record BackupVerify(String path) implements AdminRequest {}
}
