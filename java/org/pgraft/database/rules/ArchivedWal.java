package org.pgraft.database.rules;

import java.util.Optional;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.proto.FailoverProtos.ArchivedWalProto;

/**
 * What the WAL archive has after the end of a server's WAL. Immutable.
 *
 * @param timeline the timeline that this WAL leads to; 0 if there is none, or if the server has its history
 * @param first the name of the first WAL file that the server can replay; empty if there is none
 * @param last the same for the last file of that timeline
 */
public record ArchivedWal(Kind kind, long timeline, String first, String last) {
    public static final ArchivedWal NOTHING = new ArchivedWal(Kind.NOTHING, 0, "", "");
    public static final ArchivedWal ASKING = new ArchivedWal(Kind.ASKING, 0, "", "");
    public static final ArchivedWal SILENT = new ArchivedWal(Kind.SILENT, 0, "", "");

    /** The answer of the archive. */
    public enum Kind {
        /** The archive has no later WAL, or does not exist. */
        NOTHING,
        /** The server has no answer yet. */
        ASKING,
        /** It has not answered in time, or delivers no file at all, or {@code restore_command} is not set. */
        SILENT,
        /** It has files that continue the WAL of the server. */
        FILES,
        /** It has later WAL after a gap, or on a timeline that the server has passed. Only a backup leads there. */
        DETACHED,
        /** It has a timeline that leaves the WAL of the server earlier. It is unknown if the cluster used it. */
        OTHER_BRANCH
    }

    /** The WAL that only the archive has, and how the server gets it; empty if none is known. */
    public Optional<Obstacle> ahead(String server) {
        return switch (kind) {
            case NOTHING, ASKING, SILENT -> Optional.empty();
            case FILES ->
                Optional.of(new Obstacle(
                        "the WAL archive has more WAL than " + server,
                        "To keep it, stop PostgreSQL on " + server + ", copy the files " + first + " to " + last
                                + (timeline == 0 ? "" : " and the history files up to %08X.history".formatted(timeline))
                                + " from the archive to its pg_wal as restore_command does, and start it."));
            case DETACHED ->
                Optional.of(new Obstacle(
                        "the WAL archive has later WAL, which " + server + " cannot replay",
                        "To keep it, run pgraft restore --latest --timeline=" + timeline + " --server=" + server
                                + " before clients write again. This needs a base backup, and a majority or a"
                                + " completed pgraft recover."));
            case OTHER_BRANCH ->
                Optional.of(new Obstacle(
                        "the WAL archive has timeline " + timeline + ", which lacks the last WAL of " + server,
                        "If a restored copy has written it, ignore it. Only if the lost members have continued on it,"
                                + " run pgraft restore --latest --timeline=" + timeline + " after the recovery."
                                + " This discards the commits that only " + server + " has."));
        };
    }

    /** The binary format. */
    public ArchivedWalProto.Builder write() {
        return ArchivedWalProto.newBuilder()
                .setKind(ArchivedWalProto.Kind.valueOf(kind.name()))
                .setTimeline(timeline)
                .setFirst(first)
                .setLast(last);
    }

    /** Reads what {@link #write} has written. */
    public static ArchivedWal read(ArchivedWalProto in) {
        return new ArchivedWal(Kind.valueOf(in.getKind().name()), in.getTimeline(), in.getFirst(), in.getLast());
    }
}
