package org.pgraft.consensus.ratis.storage;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** Creates log segments in the format of Ratis. */
public final class Segments {
    private static final int PAYLOAD_BYTES = 1_600;

    private Segments() {}

    /** A segment with these entries, of term 1. Each entry is larger than three disk sectors. */
    static byte[] of(long first, long last) throws IOException {
        final List<LogEntryProto> entries = new ArrayList<>();
        for (long index = first; index <= last; index++) {
            entries.add(LogEntryProto.newBuilder()
                    .setTerm(1)
                    .setIndex(index)
                    .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                            .setLogData(ByteString.copyFrom(
                                    "x".repeat(PAYLOAD_BYTES).getBytes(StandardCharsets.UTF_8))))
                    .build());
        }
        return of(entries);
    }

    public static byte[] of(List<LogEntryProto> entries) throws IOException {
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write("RaftLog1".getBytes(StandardCharsets.UTF_8));
        for (LogEntryProto next : entries) {
            final ByteArrayOutputStream entry = new ByteArrayOutputStream();
            next.writeDelimitedTo(entry);
            final CRC32C checksum = new CRC32C();
            checksum.update(entry.toByteArray());
            entry.writeTo(bytes);
            new DataOutputStream(bytes).writeInt((int) checksum.getValue());
        }
        return bytes.toByteArray();
    }
}
