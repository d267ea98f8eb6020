package org.pgraft.database.datadir;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.database.datadir.ServerFiles.Kind;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.FreeSpace;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Copies the primary into a folder of the data directory, with pg_basebackup, and finds out what is lost. Blocks; an
 * interrupt ends it.
 */
record PrimaryCopy(ServerFiles files, Path programs, TablespaceMapping mapping) {
    private static final String VERSION = "SELECT current_setting('server_version_num')::int / 10000";

    private static final String TABLESPACES =
            "SELECT (1.05 * coalesce(pg_tablespace_size(oid), 0))::bigint, pg_tablespace_location(oid) FROM"
                    + " pg_tablespace UNION ALL SELECT 3 * pg_size_bytes(current_setting('wal_segment_size')), ''";

    private static final String MAY_CHECKPOINT = "SELECT pg_has_role('pg_checkpoint', 'USAGE')";
    private static final Pattern PROGRESS = Pattern.compile("(\\d+)/\\d+ kB \\((\\d+)%\\)");

    /** The lowest rate that pg_basebackup accepts. */
    private static final long RATE_KB_MIN = 32;

    /** What a server without data needs for its catalog, and again for its WAL. */
    private static final long EMPTY_BYTES = 32 << 20;

    /** A copy has failed after the primary had sent a part of its files, although the primary still responds. */
    static final class AbortedException extends IOException {
        private static final long serialVersionUID = 1L;

        AbortedException(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /**
     * Takes a copy. When it returns, the copy is on disk.
     *
     * @param rate bytes per second; 0 for no limit
     * @param percent receives the progress
     * @return the name of the folder
     * @throws IOException if there is no copy; the message is for operators
     */
    String take(String primary, long rate, IntConsumer percent) throws IOException, InterruptedException {
        // A program of an earlier attempt can still run after a crash of the worker. It fails when its folder is gone.
        final String name = files.unused(Kind.NEW, WalEnd.EMPTY);
        files.delete(Kind.NEW);
        final List<String> command = new ArrayList<>(List.of(
                programs.resolve("pg_basebackup").toString(),
                "--dbname=" + primary,
                "--pgdata=" + files.folder(name),
                "--waldir=" + files.walFolder(name),
                "--wal-method=stream",
                "--checkpoint=fast",
                "--progress",
                "--no-password"));
        final SourceServer source = SourceServer.of(programs, primary);
        if (rate > 0) {
            command.add("--max-rate=" + Math.max(rate >> 10, RATE_KB_MIN) + "k");
        }
        command.addAll(check(source, name, new FreeSpace(), "the copy"));
        // The server writes this checkpoint at the pace of its disk. That of pg_basebackup then has little to do.
        if (source.query(MAY_CHECKPOINT).equals("t")) {
            source.query("CHECKPOINT");
        }
        Files.createDirectories(files.folders());
        Files.createDirectories(files.walFolders());
        final AtomicBoolean begun = new AtomicBoolean();
        try {
            SpaceWatch.forRebuild(files).run("the copy", () -> copy(command, percent, begun));
        } catch (IOException e) {
            files.delete(name);
            throw begun.get() && responds(source) ? new AbortedException(e) : e;
        }
        DurableFile.sync(files.folders());
        DurableFile.sync(files.walFolders());
        return name;
    }

    private static boolean responds(SourceServer source) throws InterruptedException {
        try {
            source.query(VERSION);
            return true;
        } catch (IOException lost) {
            // The caller reports the first error.
            return false;
        }
    }

    /**
     * Checks that a server works as a primary now.
     *
     * @throws IOException if it does not; the message is for operators
     */
    void requirePrimary(String primary) throws IOException, InterruptedException {
        if (SourceServer.of(programs, primary)
                .query("SELECT pg_is_in_recovery()")
                .equals("t")) {
            throw new IOException("the source is not a primary");
        }
    }

    private static void copy(List<String> command, IntConsumer percent, AtomicBoolean begun)
            throws IOException, InterruptedException {
        Program.of(command).runOrFail(line -> {
            final Matcher progress = PROGRESS.matcher(line);
            if (progress.find()) {
                begun.compareAndSet(false, Long.parseLong(progress.group(1)) > 0);
                percent.accept(Integer.parseInt(progress.group(2)));
            }
        });
    }

    /**
     * Checks that a copy can work after the present files are deleted.
     *
     * @throws IOException if it would fail; the message is for operators
     */
    void checkWithoutFiles(String primary) throws IOException, InterruptedException {
        final Path wal = files.data().resolve("pg_wal");
        final FreeSpace empty = new FreeSpace();
        empty.add(files.data(), EMPTY_BYTES);
        empty.add(wal, EMPTY_BYTES);
        empty.require("a server without data", "It runs during the copy");
        final List<Path> directories = new ArrayList<>(List.of(files.data().resolve("base"), wal));
        for (Path tablespace : Tablespaces.directories(files.data())) {
            directories.addAll(Tablespaces.files(tablespace, files.version()));
        }
        final FreeSpace space = new FreeSpace();
        for (Path directory : directories) {
            space.add(directory, -size(directory.toFile()));
        }
        check(
                SourceServer.of(programs, primary),
                files.unused(Kind.NEW, WalEnd.EMPTY),
                space,
                "in addition to the space of the present files, a copy");
    }

    /** Replay can delete a file at any time. */
    private static long size(File file) {
        return file.getName().equals(ServerFiles.WORK)
                ? 0
                : file.length()
                        + Stream.ofNullable(file.listFiles())
                                .flatMap(Stream::of)
                                .mapToLong(PrimaryCopy::size)
                                .sum();
    }

    /**
     * Checks that {@code pg_rewind} can work, and writes the checkpoint that it needs on the primary, while this server
     * still runs.
     *
     * @return the connection string for {@code pg_rewind}; empty if only a copy is possible
     * @throws IOException if it would fail; the message is for operators
     */
    Optional<String> prepareRewind(String primary) throws IOException, InterruptedException {
        final SourceServer source = SourceServer.of(programs, primary);
        try {
            RewindCheck.run(source, files.data());
        } catch (SourceServer.UnsuitableException e) {
            // pg_basebackup skips more files, for example those in pg_wal, and can create tablespaces.
            source.checkCopy();
            return Optional.empty();
        }
        Rewind15.checkpoint(source, files.data());
        return Optional.of(source.connection());
    }

    /** Counts the commits in this server's WAL after a fork. They can be on several timelines. */
    long commits(WalEnd fork, WalEnd end) throws IOException, InterruptedException {
        final List<WalEnd> parts = new ArrayList<>();
        if (end.epoch() != fork.epoch()) {
            parts.addAll(WalEnd.forks(Files.readString(
                    files.data().resolve("pg_wal/%08X.history".formatted(end.epoch())), StandardCharsets.ISO_8859_1)));
        }
        parts.add(end);
        long commits = 0;
        long begin = 0;
        for (WalEnd part : parts) {
            final long from = part.epoch() == fork.epoch() ? fork.position() : begin;
            if (part.epoch() >= fork.epoch() && from < part.position()) {
                commits += commits(part.epoch(), from, part.position());
            }
            begin = part.position();
        }
        return commits;
    }

    private long commits(long timeline, long from, long to) throws IOException, InterruptedException {
        final AtomicLong commits = new AtomicLong();
        Program.of(
                        programs.resolve("pg_waldump"),
                        "--path=" + files.data().resolve("pg_wal"),
                        "--timeline=" + timeline,
                        "--start=" + WalEnd.lsn(from),
                        "--end=" + WalEnd.lsn(to),
                        "--rmgr=Transaction")
                .runOrFail(line -> {
                    if (line.contains("desc: COMMIT") || line.contains("desc: PREPARE")) {
                        commits.incrementAndGet();
                    }
                });
        return commits.get();
    }

    /**
     * Returns further arguments for pg_basebackup.
     *
     * @param user what needs the space, for the message
     */
    private List<String> check(SourceServer source, String name, FreeSpace space, String user)
            throws IOException, InterruptedException {
        final String version = source.query(VERSION);
        if (!version.equals(files.version())) {
            throw new IOException(
                    "the primary runs PostgreSQL " + version + ", this server PostgreSQL " + files.version());
        }
        files.checkMounts();
        final List<String> arguments = mapping.prepare(source.rows(TABLESPACES), files, name, space);
        space.require(user, "Nothing was deleted");
        RewindCheck.checkWritable(files.data());
        source.checkCopy();
        return arguments;
    }
}
