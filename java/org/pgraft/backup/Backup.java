package org.pgraft.backup;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.pgraft.command.Responses;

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

    /** The response to a request for this backup: facts, size (8), digest. */
    public ByteBuffer response() {
        return Responses.begin().raw(facts.encode()).i64(bytes).text(digest).done();
    }
}
