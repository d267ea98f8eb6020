package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.io.UncheckedIOException;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.SizeInBytes;
import org.pgraft.consensus.group.LogTail;
import org.pgraft.node.protocol.Limits;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.store.Store;

/**
 * The tail of a closed log. Nothing may open the log at the same time.
 *
 * @param snapshot last index in the latest snapshot, -1 if there is none
 */
public record ClosedLog(RaftStorage storage, long snapshot) implements LogTail {
    /** Upper limit for the size of a record in a segment, in addition to its entry. */
    private static final int RECORD_BYTES_MORE = 64;

    @Override
    public void applyTo(Store store) throws IOException {
        new LogSegments(DirectorySync.FSYNC)
                .open(storage.getStorageDir().getCurrentDir().toPath(), snapshot);
        // The segments are sorted. Otherwise the store would reject the first entry out of order.
        for (LogSegmentPath segment : LogSegmentPath.getLogSegmentPaths(storage)) {
            LogSegment.readSegmentFile(
                    segment.getPath().toFile(),
                    segment.getStartEnd(),
                    SizeInBytes.valueOf(Limits.ENTRY_BYTES_MAX + RECORD_BYTES_MORE),
                    storage.getLogCorruptionPolicy(),
                    null,
                    entry -> applyUnchecked(entry, store));
        }
    }

    private static void applyUnchecked(LogEntryProto entry, Store store) {
        try {
            apply(entry, store);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Applies an entry of any kind. */
    public static void apply(LogEntryProto entry, Store store) throws IOException {
        if (entry.hasStateMachineLogEntry()) {
            store.apply(
                    entry.getTerm(),
                    entry.getIndex(),
                    entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
        } else {
            store.advance(entry.getTerm(), entry.getIndex());
        }
    }
}
