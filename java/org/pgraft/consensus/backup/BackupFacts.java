package org.pgraft.consensus.backup;

import java.nio.ByteBuffer;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.store.LogPosition;

/**
 * The metadata of a backup.
 *
 * @param node the node that wrote the backup
 * @param position the last applied log entry
 * @param createdMillis when it was written, in milliseconds of the Unix epoch
 */
public record BackupFacts(
        String clusterId, int node, LogPosition position, long revision, long keys, long createdMillis) {

    /** The format in the file. */
    public ByteBuffer encode() {
        return new WireWriter()
                .text(clusterId)
                .i32(node)
                .i64(position.term())
                .i64(position.index())
                .i64(revision)
                .i64(keys)
                .i64(createdMillis)
                .done();
    }

    /**
     * Reads the format in the file.
     *
     * @throws PgraftException if the bytes are invalid
     */
    static BackupFacts decode(ByteBuffer bytes) throws PgraftException {
        final WireReader in = new WireReader(bytes, "backup header");
        final BackupFacts facts =
                new BackupFacts(in.text(), in.i32(), new LogPosition(in.i64(), in.i64()), in.i64(), in.i64(), in.i64());
        in.end();
        return facts;
    }
}
