package org.pgraft.consensus.backup;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.pgraft.node.protocol.NamedRow;

/**
 * A backup that was written or verified.
 *
 * @param bytes size of the file
 * @param digest hexadecimal SHA-256 of the file without its last 32 bytes, which contain the digest
 */
public record Backup(BackupFacts facts, long bytes, String digest) {
    static Backup of(BackupFacts facts, long bytes, byte[] digest) {
        return new Backup(facts, bytes, HexFormat.of().formatHex(digest));
    }

    /** The response to a request for this backup: the row of {@code pgraft_kv_backup()}. */
    public ByteBuffer response() {
        return NamedRow.response(List.of(new NamedRow()
                .value("cluster_id", facts.clusterId())
                .value("node_id", facts.node())
                .count("term", facts.position().term())
                .count("index", facts.position().index())
                .count("revision", facts.revision())
                .count("keys", facts.keys())
                .time("created_at", facts.createdMillis())
                .value("bytes", bytes)
                .value("sha256", digest)));
    }
}
