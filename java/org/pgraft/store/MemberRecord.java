package org.pgraft.store;

import java.net.InetSocketAddress;
import java.util.UUID;
import org.pgraft.node.protocol.Request;
import org.pgraft.shared.version.Version;

/**
 * The replicated record of a node.
 *
 * @param directory the id of the last registered directory; {@link #NO_DIRECTORY} if the node never started
 * @param start the number of its last run
 * @param host the host at which other members connect to it
 * @param port the port at which other members connect to it
 * @param name its name, may be empty
 * @param version the version of pgraft with which it has last started
 * @param removed whether it was removed from the cluster
 * @param retiredStart the last run with the previous directory, whose batches are rejected; {@link #NO_START} if there
 *     is none
 */
public record MemberRecord(
        int node,
        UUID directory,
        long start,
        String host,
        int port,
        String name,
        Version version,
        boolean removed,
        long retiredStart) {
    /** The number of no run. */
    public static final long NO_START = -1;

    /** The id of no directory. */
    public static final UUID NO_DIRECTORY = new UUID(0, 0);

    static MemberRecord neverStarted(Request.NodeRemoved request) {
        return new MemberRecord(
                request.node(),
                NO_DIRECTORY,
                NO_START,
                request.host(),
                request.port(),
                "",
                Version.V1_0,
                false,
                NO_START);
    }

    /** The same member at another address. */
    public MemberRecord at(InetSocketAddress address) {
        return new MemberRecord(
                node,
                directory,
                start,
                address.getHostString(),
                address.getPort(),
                name,
                version,
                removed,
                retiredStart);
    }

    MemberRecord asRemoved() {
        return new MemberRecord(node, directory, start, host, port, name, version, true, retiredStart);
    }

    /** Whether a directory belongs to another server than this member. False if the member's directory is not known. */
    public boolean isAnother(UUID other) {
        return !removed && !directory.equals(NO_DIRECTORY) && !directory.equals(other);
    }
}
