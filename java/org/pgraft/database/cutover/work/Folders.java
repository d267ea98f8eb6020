package org.pgraft.database.cutover.work;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.database.datadir.OfflinePlan;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The folders of one cutover in the data directory. None of them has the only copy of a commit. */
public record Folders(ServerFiles files, long id) {
    private static final Logger LOG = LoggerFactory.getLogger(Folders.class);
    private static final String CATALOG = "catalog";
    private static final String SCRATCH = "scratch";
    private static final Path MEMORY = Path.of("/dev/shm");
    private static final long MEMORY_BYTES_MAX = 300 << 20;

    /** The link to a directory in memory. */
    private static final String IN_MEMORY = "in_memory";

    /** The name of the folder for a purpose, which is one word. */
    public String name(String purpose) {
        return "cutover-" + id + "_" + purpose;
    }

    public Path path(String purpose) {
        return files.folder(name(purpose));
    }

    /** The folder with the new catalog of an upgrade. */
    public Path catalog() {
        return path(CATALOG);
    }

    /** Creates an empty folder and one for its WAL. An interrupted attempt can have left files there. */
    public Path create(String purpose) throws IOException {
        delete(name(purpose));
        Files.createDirectories(files.walFolder(name(purpose)));
        return Files.createDirectories(path(purpose));
    }

    /** Creates a directory with a new name. After a crash of the worker, programs can still use an earlier one. */
    public Path scratch() throws IOException {
        return Files.createTempDirectory(Files.createDirectories(path(SCRATCH)), "");
    }

    /**
     * As {@link #scratch}, but in memory if that has much more space than needed. pg_upgrade syncs some files even with
     * {@code --no-sync}.
     */
    public Path fastScratch(long bytes) throws IOException {
        if (bytes > MEMORY_BYTES_MAX
                || !Files.isWritable(MEMORY)
                || Files.getFileStore(MEMORY).getUsableSpace() < 4 * bytes) {
            return scratch();
        }
        final Path link = create("memory").resolve(IN_MEMORY);
        return Files.readSymbolicLink(Files.createSymbolicLink(link, Files.createTempDirectory(MEMORY, "pgraft")));
    }

    public void deleteScratch() throws IOException {
        delete(name(SCRATCH));
    }

    /** Writes a folder to disk, with its WAL and its tablespaces. This is much faster than an fsync of each file. */
    public void sync(String purpose) throws IOException, InterruptedException {
        final List<String> command = new ArrayList<>(List.of(
                "sync",
                "--file-system",
                path(purpose).toString(),
                files.walFolders().getParent().toString()));
        Tablespaces.directories(path(purpose)).forEach(directory -> command.add(directory.toString()));
        Program.of(command).runOrFail();
    }

    /** Deletes the folders of all cutovers, except the catalog of one. */
    public void clean(long keptCatalog) throws IOException {
        for (String name : files.names(ServerFiles.Kind.CUTOVER)) {
            if (!name.equals(new Folders(files, keptCatalog).name(CATALOG))) {
                delete(name);
            }
        }
    }

    private void delete(String name) throws IOException {
        if (OfflinePlan.uses(files, name)) {
            OfflinePlan.cancel(files);
        }
        if (Files.exists(files.folder(name))) {
            stopServers(files.folder(name).toRealPath());
        }
        final Path link = files.folder(name).resolve(IN_MEMORY);
        // After a reboot, any user can create a directory with this name.
        if (Files.isDirectory(link)
                && Files.getOwner(Files.readSymbolicLink(link), LinkOption.NOFOLLOW_LINKS)
                        .equals(Files.getOwner(files.data()))) {
            stopServers(link.toRealPath());
            DurableFile.delete(link.toRealPath());
        }
        final Path wal = files.walFolder(name);
        if (DurableFile.list(wal.resolve("archive_status")).stream()
                .anyMatch(file -> file.toString().endsWith(".ready"))) {
            final Path kept = Files.move(wal, files.walFolder("unarchived-" + System.currentTimeMillis()));
            LOG.warn("\"{}\" has WAL from before the upgrade that was not archived; archive or delete it", kept);
        }
        files.delete(name);
    }

    /** Temporary servers continue to run if the program that has started them is killed. */
    private static void stopServers(Path folder) throws IOException {
        try (Stream<Path> locks = Files.find(folder, 3, (file, attributes) -> file.endsWith("postmaster.pid"))) {
            for (Path lock : locks.toList()) {
                final String pid = Files.readAllLines(lock, StandardCharsets.ISO_8859_1).stream()
                        .findFirst()
                        .orElse("");
                final Path directory = Path.of("/proc/" + pid.replaceAll("\\D", "") + "/cwd");
                if (Files.exists(directory) && Files.isSameFile(directory, lock.getParent())) {
                    // In a container, the main server inherits the process, and takes a SIGKILL for a crash.
                    Program.of(
                                    "bash",
                                    "-c",
                                    "kill -QUIT $0; timeout -s KILL 10 tail -s 0.05 --pid=$0 -f /dev/null",
                                    pid.replaceAll("\\D", ""))
                            .run();
                }
            }
        } catch (InterruptedException e) {
            throw new InterruptedIOException("interrupted while a temporary server stops");
        }
    }
}
