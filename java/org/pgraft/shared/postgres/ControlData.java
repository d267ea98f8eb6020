package org.pgraft.shared.postgres;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.shared.os.Program;

/** The output of {@code pg_controldata}. */
public record ControlData(List<String> lines) {
    private static final Pattern SETTING = Pattern.compile("(wal_level|max_[a-z_]+) setting: *(\\w+)");

    /** @param programs the directory of PostgreSQL's programs */
    public static ControlData read(Path programs, Path data) throws IOException, InterruptedException {
        return new ControlData(
                Program.of(programs.resolve("pg_controldata"), data).lines());
    }

    /** The settings that a recovery needs, by their names in {@code postgresql.conf}. */
    public Map<String, String> settings() {
        final Map<String, String> settings = new LinkedHashMap<>();
        lines.stream()
                .map(SETTING::matcher)
                .filter(Matcher::matches)
                .forEach(line -> settings.put(line.group(1).replace("_xact", "_transaction"), line.group(2)));
        return settings;
    }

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
