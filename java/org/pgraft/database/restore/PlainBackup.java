package org.pgraft.database.restore;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.ArchiveReader;
import org.pgraft.database.datadir.History;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.FreeSpace;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A directory that {@code pg_basebackup} has written in the plain format.
 *
 * @param sizes the bytes in each tablespace, by its object id; "" stands for the data directory
 */
record PlainBackup(Facts facts, Map<String, Long> sizes, ArchiveReader command) implements BaseBackup {
    /** pg_basebackup writes this file last. It has one line for each file, and for each range of WAL. */
    private static final String MANIFEST = "backup_manifest";

    private static final Pattern FILE = Pattern.compile(
            "\"Path\": \"(?:pg_tblspc/(\\d+))?.*\"Size\": (\\d+), \"Last-Modified\": \"(\\S+) (\\S+) GMT\"");
    private static final Pattern WAL = Pattern.compile("\"Timeline\": (\\d+),.*\"End-LSN\": \"([0-9A-F/]+)\"");

    private static final int RESPONSE_SECONDS = 30;

    /** @param place a backup, or the parent of several */
    static List<BaseBackup> list(Path place, ArchiveReader command) throws IOException, InterruptedException {
        checkResponse(place);
        if (Files.exists(place) && Files.getPosixFilePermissions(place).contains(PosixFilePermission.OTHERS_WRITE)) {
            throw new Refusal(
                    "all users can write to \"" + place + "\"", "Run chmod o-w on it, and check its content.");
        }
        final List<BaseBackup> backups = new ArrayList<>();
        for (Path directory : isComplete(place) ? List.of(place) : DurableFile.list(place)) {
            if (isComplete(directory)) {
                backups.add(read(directory, command));
            }
        }
        // A manifest that was cut off has no range of WAL.
        backups.removeIf(backup -> backup.facts().end().equals(WalEnd.EMPTY));
        return backups;
    }

    /**
     * Returns the directories that seem to be backups from between two times, but that {@link #list} leaves out. Call
     * that method first, because it checks that the place responds.
     */
    static List<Path> unusable(Path place, Instant after, Instant until) throws IOException {
        final List<Path> found = new ArrayList<>();
        for (Path directory : isComplete(place) ? List.<Path>of() : DurableFile.list(place)) {
            final boolean backup = Files.isDirectory(directory)
                    && (!Files.isReadable(directory)
                            || Stream.of(MANIFEST, "backup_label", "base.tar", "base.tar.gz")
                                    .map(directory::resolve)
                                    .anyMatch(Files::exists));
            if (backup && !isComplete(directory)) {
                final Instant changed = Files.getLastModifiedTime(directory).toInstant();
                if (changed.isAfter(after) && !changed.isAfter(until)) {
                    found.add(directory);
                }
            }
        }
        return found;
    }

    /** A thread that waits for a lost file server cannot be interrupted. A process can be killed, so it goes first. */
    private static void checkResponse(Path place) throws IOException, InterruptedException {
        try {
            Program.shell("exec cat \"$0\"/backup_label \"$0\"/*/backup_label >/dev/null", place)
                    .within(Duration.ofSeconds(RESPONSE_SECONDS))
                    .run();
        } catch (Program.TimeLimitException e) {
            throw new Refusal(
                    "directory \"" + place + "\" does not respond within " + RESPONSE_SECONDS + " s",
                    "Check its file system on this machine, or name another directory.");
        }
    }

    private static boolean isComplete(Path directory) throws IOException {
        return Stream.of(MANIFEST, "backup_label", "PG_VERSION", "global/pg_control")
                        .map(directory::resolve)
                        .allMatch(Files::isReadable)
                && !Files.readString(directory.resolve("backup_label"), StandardCharsets.ISO_8859_1)
                        .contains("\nINCREMENTAL FROM");
    }

    private static BaseBackup read(Path directory, ArchiveReader command) throws IOException {
        final Map<String, Long> sizes = new HashMap<>();
        WalEnd end = WalEnd.EMPTY;
        Instant time = Instant.EPOCH;
        try (BufferedReader lines = Files.newBufferedReader(directory.resolve(MANIFEST), StandardCharsets.ISO_8859_1)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                final Matcher file = FILE.matcher(line);
                final Matcher wal = WAL.matcher(line);
                if (file.find()) {
                    sizes.merge(Objects.toString(file.group(1), ""), Long.parseLong(file.group(2)), Long::sum);
                    time = Collections.max(List.of(time, Instant.parse(file.group(3) + "T" + file.group(4) + "Z")));
                } else if (wal.find()) {
                    end = Collections.max(
                            List.of(end, new WalEnd(Long.parseLong(wal.group(1)), WalEnd.parseLsn(wal.group(2)))));
                }
            }
        }
        // In all releases, the file begins with it.
        final long systemId = ByteBuffer.wrap(
                        Arrays.copyOf(Files.readAllBytes(directory.resolve("global/pg_control")), Long.BYTES))
                .order(ByteOrder.nativeOrder())
                .getLong();
        return new PlainBackup(
                new Facts(directory.toString(), new ServerFiles(directory).version(), systemId, end, time),
                sizes,
                command);
    }

    @Override
    public Optional<String> history(long timeline) throws IOException, InterruptedException {
        return command.history(timeline);
    }

    @Override
    public void checkWal(History history, long segmentBytes) throws IOException, InterruptedException {
        final String file = history.file(facts.end().position() - 1, segmentBytes);
        if (!command.ask(file).delivered()) {
            throw new Refusal(
                    "restore_command does not deliver WAL file " + file + " of backup \"" + facts.name() + "\"",
                    "Check archive_command and restore_command. If the file is lost, take a new backup.");
        }
    }

    @Override
    public String restoreCommand(Path folder) {
        return command.forFolder(folder);
    }

    @Override
    public void copyTo(RestoreServer recovery, Locations locations) throws IOException, InterruptedException {
        final Path directory = Path.of(facts.name());
        final Path folder = recovery.folder();
        final FreeSpace space = new FreeSpace();
        space.add(folder, sizes.getOrDefault("", 0L));
        final Path links = Files.createDirectory(folder.resolve("pg_tblspc"));
        for (Map.Entry<String, Path> tablespace :
                Tablespaces.locations(directory).entrySet()) {
            // The backup only knows where its own copy is.
            final Path location = locations.of(tablespace.getKey(), tablespace.getValue());
            if (location.equals(tablespace.getValue()) && !locations.known().containsKey(tablespace.getKey())) {
                throw Refusal.byOption(
                        "the tablespace in \"" + location + "\" has no directory on this server",
                        "Name one with --tablespace-mapping=" + location + "=DIRECTORY.");
            }
            space.add(location, sizes.getOrDefault(tablespace.getKey(), 0L));
            Files.createSymbolicLink(links.resolve(tablespace.getKey()), recovery.createTablespace(location));
        }
        RestoreServer.require(space);

        final List<Object> verify = new ArrayList<>(List.of("--no-parse-wal", "--exit-on-error"));
        for (Path entry : DurableFile.list(directory)) {
            if (entry.endsWith("pg_tblspc")) {
                for (Path link : DurableFile.list(entry)) {
                    copy(link + "/.", links.resolve(link.getFileName()) + "/");
                }
            } else if (RestoreServer.isData(entry)) {
                copy(entry.toString(), folder.toString());
            } else {
                verify.add("--ignore=" + entry.getFileName());
            }
        }
        verify.add(folder);
        try {
            recovery.release().run("pg_verifybackup", verify.toArray());
        } catch (IOException e) {
            throw Refusal.byOption(
                    "backup \"" + facts.name() + "\" cannot be used: " + e.getMessage(),
                    "Name an earlier backup with --backup.");
        }
    }

    private static void copy(String from, String to) throws IOException, InterruptedException {
        Program.of("cp", "--recursive", "--dereference", "--no-preserve=mode", "--reflink=auto", from, to)
                .runOrFail();
    }
}
