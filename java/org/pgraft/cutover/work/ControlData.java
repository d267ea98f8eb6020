package org.pgraft.cutover.work;

import java.io.IOException;
import java.util.List;
import org.pgraft.failover.WalEnd;

/** The output of {@code pg_controldata}. */
public record ControlData(List<String> lines) {
    public String text(String field) throws IOException {
        return lines.stream()
                .filter(line -> line.startsWith(field + ":"))
                .map(line -> line.substring(field.length() + 1).strip())
                .findFirst()
                .orElseThrow(() -> new IOException("pg_controldata does not show \"" + field + "\""));
    }

    public long number(String field) throws IOException {
        return Long.parseUnsignedLong(text(field));
    }

    /** A position in the WAL. */
    public long position(String field) throws IOException {
        return WalEnd.parseLsn(text(field));
    }

    public long systemId() throws IOException {
        return number("Database system identifier");
    }

    public long timeline() throws IOException {
        return number("Latest checkpoint's TimeLineID");
    }

    /** Where a recovery begins. */
    public long redo() throws IOException {
        return position("Latest checkpoint's REDO location");
    }

    public boolean hasChecksums() throws IOException {
        return number("Data page checksum version") != 0;
    }

    public long segmentBytes() throws IOException {
        return number("Bytes per WAL segment");
    }
}
