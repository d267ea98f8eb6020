package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.Release;
import org.pgraft.shared.postgres.UpgradeFiles;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The data directory of a server, and the folders in it that hold copies of a server's files.
 *
 * <p>A folder is on the same file system as the data directory, so files move by renames. Its WAL is in a folder below
 * {@code pg_wal}, because {@code pg_wal} can be on another disk.
 */
public record ServerFiles(Path data) {
    /** Base backups skip names with this prefix. */
    static final String WORK = "pgsql_tmp_pgraft";

    /** pg_rewind skips such names only below another directory. */
    private static final String FOLDERS = "pgsql_tmp";

    /**
     * The files of the data, except {@code global}, {@code pg_wal} and {@code PG_VERSION}, which always exist. All
     * other files belong to this server and stay: settings, keys, log files.
     */
    private static final Set<String> MOVED = Set.of(
            UpgradeFiles.DEFAULTS,
            UpgradeFiles.STALE_INDEXES,
            "backup_label",
            "backup_label.old",
            "backup_manifest",
            "base",
            "pg_commit_ts",
            "pg_dynshmem",
            "pg_logical",
            "pg_multixact",
            "pg_notify",
            "pg_replslot",
            "pg_serial",
            "pg_snapshots",
            "pg_stat",
            "pg_stat_tmp",
            "pg_subtrans",
            "pg_tblspc",
            "pg_twophase",
            "pg_xact",
            "recovery.signal",
            "standby.signal",
            "tablespace_map",
            "tablespace_map.old");

    /**
     * What a folder contains. Its name is the kind, a number and, if known, the end of the WAL: timeline and position.
     */
    public enum Kind {
        /** A copy of the primary. */
        NEW,
        /** A server without data of users. */
        EMPTY,
        /** Files that were rewound, or what remains of them. */
        REWOUND,
        /** Files that an upgrade or a restore makes, or needs for a time. */
        CUTOVER,
        /** Replaced files. Without an end in the name, only an administrator deletes them. */
        OLD;

        private String prefix() {
            return name().toLowerCase(Locale.ROOT) + "-";
        }
    }

    /** Whether the exchange moves an entry of the data directory. */
    public static boolean isMoved(Path file) {
        return MOVED.contains(file.getFileName().toString());
    }

    /** Whether an entry of the data directory belongs to the data, and not to this server. */
    public static boolean isData(Path file) {
        return isMoved(file) || Stream.of("global", "pg_wal", "PG_VERSION").anyMatch(file::endsWith);
    }

    /** The major version of PostgreSQL. */
    public String version() throws IOException {
        return Release.version(data);
    }

    Path work() {
        return data.resolve(WORK);
    }

    /** The parent of all folders. */
    public Path folders() {
        return work().resolve(FOLDERS);
    }

    public Path folder(String name) {
        return folders().resolve(name);
    }

    /** The parent of the folders for WAL. */
    public Path walFolders() {
        return data.resolve("pg_wal").resolve(WORK);
    }

    public Path walFolder(String name) {
        return walFolders().resolve(name);
    }

    /** Exists from the exchange until the server has followed the primary. */
    Path copiedMark() {
        return work().resolve("copied");
    }

    /** Whether the server runs with a copy and has not followed the primary yet. */
    public boolean isCopied() {
        return Files.exists(copiedMark());
    }

    public void forgetCopied() throws IOException {
        Files.deleteIfExists(copiedMark());
    }

    /** Has one byte for each copy since the server has last streamed. */
    private Path copiesFile() {
        return work().resolve("copies");
    }

    /** How many copies were taken since the server has last streamed. */
    long copies() {
        return copiesFile().toFile().length();
    }

    void countCopy() throws IOException {
        Files.createDirectories(work());
        DurableFile.replace(copiesFile(), new byte[(int) copies() + 1], DirectorySync.FSYNC);
    }

    void forgetCopies() throws IOException {
        Files.deleteIfExists(copiesFile());
    }

    /**
     * Exists while the server is a standby that has followed the primary. It can then be read as soon as it has
     * started.
     */
    Path standbyMark() {
        return work().resolve("standby");
    }

    /** Records that the server follows the primary. */
    public void markStandby() throws IOException {
        if (!Files.exists(standbyMark())) {
            Files.createDirectories(work());
            DurableFile.replace(standbyMark(), new byte[0], DirectorySync.FSYNC);
        }
    }

    /** Names of the folders of a kind. */
    public List<String> names(Kind kind) throws IOException {
        return DurableFile.list(folders()).stream()
                .map(folder -> folder.getFileName().toString())
                .filter(name -> name.startsWith(kind.prefix()))
                .sorted()
                .toList();
    }

    /**
     * Returns a name that is not used yet.
     *
     * @param end end of the WAL in the files, {@link WalEnd#EMPTY} if unknown
     */
    public String unused(Kind kind, WalEnd end) {
        final String suffix = end.epoch() == 0 ? "" : "-" + end.epoch() + "-" + Long.toHexString(end.position());
        int number = 1;
        while (Files.exists(folder(kind.prefix() + number + suffix))
                || Files.exists(walFolder(kind.prefix() + number + suffix))) {
            number++;
        }
        return kind.prefix() + number + suffix;
    }

    /** The end of the WAL in a folder, {@link WalEnd#EMPTY} if unknown. */
    static WalEnd end(String name) {
        final String[] parts = name.split("-");
        return parts.length == 4 ? new WalEnd(Long.parseLong(parts[2]), Long.parseLong(parts[3], 16)) : WalEnd.EMPTY;
    }

    /** Whether files that are moved to a folder can be deleted later without an administrator. */
    static boolean mayBeDeleted(String name) {
        return name.startsWith(Kind.EMPTY.prefix())
                || (name.startsWith(Kind.OLD.prefix()) && end(name).epoch() != 0);
    }

    /** Deletes all folders of a kind. */
    public void delete(Kind kind) throws IOException {
        delete(kind, end -> true);
    }

    /**
     * Deletes folders of a kind, and those whose files have returned to their places. The folders with data are deleted
     * last, so the call can be repeated after a failure.
     *
     * @param selected receives the end of the WAL in a folder
     */
    public void delete(Kind kind, Predicate<WalEnd> selected) throws IOException {
        for (String name : names(kind)) {
            if (!Files.exists(folder(name).resolve("base")) || selected.test(end(name))) {
                delete(name);
            }
        }
    }

    /** Deletes a folder, with its WAL and its tablespaces. */
    public void delete(String name) throws IOException {
        Tablespaces.delete(this, name);
        DurableFile.delete(walFolder(name));
        DurableFile.delete(folder(name));
    }

    /**
     * Directories can be moved only within one file system. In containers (overlayfs), other files have another device
     * number.
     */
    public void checkMounts() throws IOException {
        final Object device = Files.getAttribute(data, "unix:dev");
        for (Path file : DurableFile.list(data)) {
            if (isMoved(file)
                    && Files.isDirectory(file)
                    && !Files.getAttribute(file, "unix:dev").equals(device)) {
                throw new IOException(
                        "\"" + file + "\" is on another file system than the data directory. Only pg_wal can be");
            }
        }
    }
}
