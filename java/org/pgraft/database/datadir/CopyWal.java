package org.pgraft.database.datadir;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.pgraft.database.datadir.Rebuild.WalNeed;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Brings a new copy the WAL that follows its own. PostgreSQL streams only when it has replayed all WAL in
 * {@code pg_wal}. That can take hours, and the primary does not keep its WAL for so long.
 *
 * <p>Complete files are put into {@code pg_wal}, where recovery finds them. They come from the primary, or from the
 * archive if the primary has removed them. Only files of the cluster's own history are requested, and nothing is
 * confirmed for commits.
 *
 * <p>Threads: one at a time. Blocks; an interrupt ends it.
 */
final class CopyWal {
    private static final String FOLDER = "incoming";

    /** Where the header of a page has its position in the WAL. */
    private static final int POSITION_OFFSET = 8;

    /**
     * Otherwise the slot would exceed its limit, and the primary would also remove the WAL that it has not sent yet.
     * The program does not stream through the slot, because the server would then count as connected.
     */
    @SuppressWarnings("InlineFormatString")
    private static final String ADVANCE_SLOT = "SELECT pg_replication_slot_advance(slot_name, '%2$s')"
            + " FROM pg_replication_slots WHERE slot_name = '%1$s' AND NOT active AND restart_lsn < '%2$s'";

    private final ServerFiles files;
    private final Path programs;

    /** The last file that is known to be complete. */
    private String delivered = "";

    /** Neither the primary nor the archive delivers the next file. */
    static final class MissingException extends IOException {
        private static final long serialVersionUID = 1L;

        MissingException(String name, String archive) {
            super("the primary has removed WAL file " + name + ", and " + archive);
        }
    }

    CopyWal(ServerFiles files, Path programs) {
        this.files = files;
        this.programs = programs;
    }

    /**
     * Delivers files until something fails.
     *
     * @param restoreCommand empty if there is no archive
     */
    void supply(String primary, String restoreCommand, Supplier<WalNeed> need)
            throws IOException, InterruptedException {
        deleteRemains();
        Files.createDirectories(files.walFolder(FOLDER));
        try {
            // Replay needs space, too.
            SpaceWatch.forClients(files).run("the transfer", () -> transfer(primary, restoreCommand, need));
        } finally {
            deleteRemains();
        }
    }

    /**
     * Moves the slot to the end of a copy that has not started yet. The slot has not moved during the copy, so it can
     * be close to its limit.
     */
    void keepAfter(String folder, String primary, String slot) throws IOException, InterruptedException {
        final List<Path> all = segments(files.walFolder(folder));
        if (!all.isEmpty()) {
            // The last record can begin in the file before the last one.
            final Path needed = all.get(Math.max(0, all.size() - 2));
            advance(
                    SourceServer.of(programs, primary),
                    slot,
                    needed.getFileName().toString(),
                    Files.size(needed));
        }
    }

    private static void advance(SourceServer source, String slot, String firstFile, long size)
            throws IOException, InterruptedException {
        source.query(ADVANCE_SLOT.formatted(slot, WalEnd.lsn(History.start(firstFile, size))));
    }

    void deleteRemains() throws IOException {
        DurableFile.delete(files.walFolder(FOLDER));
    }

    private void transfer(String primary, String restoreCommand, Supplier<WalNeed> need)
            throws IOException, InterruptedException {
        final long size = Files.size(segments(wal()).stream()
                .reduce((earlier, later) -> later)
                .orElseThrow(() -> new IOException("there is no file in \"" + wal() + "\"")));
        Segment next = new Segment(need.get().replayed() / size * size, size);
        while (next.next().isIn(wal(), need.get().state())) {
            next = next.next();
        }
        // The last file of a copy can be incomplete.
        if (next.name(need.get().state()).equals(delivered)) {
            next = next.next();
        }
        for (; next.start() < need.get().oldest(); next = next.next()) {
            restore(restoreCommand, next, need.get().state());
        }
        receive(primary, next, need.get());
    }

    private void restore(String command, Segment segment, FailoverState state)
            throws IOException, InterruptedException {
        final String name = segment.name(state);
        if (command.isEmpty()) {
            throw new MissingException(name, "there is no WAL archive");
        }
        final Path file = files.walFolder(FOLDER).resolve(name);
        final ArchiveReader.Answer answer = new ArchiveReader(files.data(), command)
                .fetch(name, files.data().relativize(file));
        if (!answer.delivered()) {
            throw new MissingException(name, "restore_command has failed: " + answer.describe());
        }
        if (!segment.isIn(file.getParent(), state)) {
            throw new MissingException(name, "the file in the archive is corrupted");
        }
        deliver(file);
    }

    private void receive(String primary, Segment first, WalNeed need) throws IOException, InterruptedException {
        final SourceServer source = SourceServer.of(programs, primary);
        final Path folder = files.walFolder(FOLDER);
        // The program starts with the incomplete file that it finds, and writes a line when it has completed one.
        Files.createFile(folder.resolve(first.name(need.state()) + ".partial"));
        Program.of(
                        programs.resolve("pg_receivewal"),
                        "--dbname=" + primary,
                        "--directory=" + folder,
                        "--no-loop",
                        "--verbose",
                        "--no-password")
                .runOrFail(line -> deliverAll(source, need.slot(), first.size()));
        throw new IOException("the primary has ended the connection");
    }

    private void deliverAll(SourceServer source, String slot, long size) {
        try {
            final List<Path> complete = segments(files.walFolder(FOLDER));
            for (Path file : complete) {
                deliver(file);
            }
            if (!complete.isEmpty()) {
                advance(source, slot, delivered, size);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void deliver(Path file) throws IOException {
        DurableFile.sync(file);
        DurableFile.rename(file, wal().resolve(file.getFileName()), DirectorySync.FSYNC);
        delivered = file.getFileName().toString();
    }

    private Path wal() {
        return files.data().resolve("pg_wal");
    }

    private static List<Path> segments(Path directory) throws IOException {
        return DurableFile.list(directory).stream()
                .filter(file -> file.getFileName().toString().matches("\\p{XDigit}{24}"))
                .sorted()
                .toList();
    }

    /** The part of the WAL that one file contains. */
    private record Segment(long start, long size) {
        Segment next() {
            return new Segment(start + size, size);
        }

        /** A timeline that begins within a file has a copy of its start, so the timeline of the last byte counts. */
        String name(FailoverState state) {
            final long timeline = state.promotions().stream()
                    .mapToLong(Promotion::epoch)
                    .filter(epoch -> state.contains(new WalEnd(epoch, start + size)))
                    .min()
                    .orElseThrow();
            return new History(timeline, "").file(start, size);
        }

        /** PostgreSQL renames old files for later use, so the name is not enough. */
        boolean isIn(Path directory, FailoverState state) throws IOException {
            final Path file = directory.resolve(name(state));
            if (file.toFile().length() != size) {
                return false;
            }
            try (InputStream in = Files.newInputStream(file)) {
                final ByteBuffer header = ByteBuffer.wrap(in.readNBytes(POSITION_OFFSET + Long.BYTES));
                return header.order(ByteOrder.nativeOrder()).getLong(POSITION_OFFSET) == start;
            }
        }
    }
}
