package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.pgraft.shared.postgres.Release;

/**
 * What the {@code pg_rewind} of PostgreSQL 15 needs. It takes the timeline of both servers from their last checkpoints.
 * But a new primary completes its first checkpoint only after minutes. Later versions of {@code pg_rewind} also look
 * elsewhere.
 */
public final class Rewind15 {
    // Positions in global/pg_control, see ControlFileData in PostgreSQL's catalog/pg_control.h
    private static final int CHECKPOINT_TIMELINE = 48;
    private static final int RECOVERY_TIMELINE = 144;
    private static final int CRC = 288;

    /** The name of a WAL file begins with its timeline. */
    private static final String HAS_CHECKPOINT =
            "SELECT left(redo_wal_file, 8) = left(pg_walfile_name(pg_current_wal_lsn()), 8)"
                    + " FROM pg_control_checkpoint()";

    private Rewind15() {}

    /** Whether a server has this version. */
    public static boolean applies(Path data) throws IOException {
        return Release.version(data).equals("15");
    }

    /**
     * With this version, writes a checkpoint on the primary, unless the last one has its timeline.
     *
     * @throws IOException also during recovery, because that checkpoint would have the timeline from before the
     *     promotion
     */
    static void checkpoint(SourceServer primary, Path data) throws IOException, InterruptedException {
        if (applies(data) && !primary.query(HAS_CHECKPOINT).equals("t")) {
            primary.query("CHECKPOINT");
        }
    }

    /**
     * Sets the timeline of the last checkpoint to the one that recovery has reached.
     *
     * @param control the content of {@code global/pg_control} of the server that is rewound
     * @return the content for {@code pg_rewind}; PostgreSQL may be unable to start with it
     */
    static byte[] withCurrentTimeline(byte[] control) {
        final byte[] changed = control.clone();
        final ByteBuffer fields = ByteBuffer.wrap(changed).order(ByteOrder.nativeOrder());
        fields.putInt(
                CHECKPOINT_TIMELINE, Math.max(fields.getInt(CHECKPOINT_TIMELINE), fields.getInt(RECOVERY_TIMELINE)));
        final CRC32C crc = new CRC32C();
        crc.update(changed, 0, CRC);
        fields.putInt(CRC, (int) crc.getValue());
        return changed;
    }
}
