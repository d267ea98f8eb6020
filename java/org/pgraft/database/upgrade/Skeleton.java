package org.pgraft.database.upgrade;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.History;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.FreeSpace;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A copy of this server with its catalog, but without the content of tables and indexes. Sparse files stand in for
 * these. So its size does not depend on the data, and pg_upgrade cannot change the real files.
 */
final class Skeleton {
    /** A file of a relation. The group is its number. */
    static final Pattern RELATION = Pattern.compile("(\\d+)(_fsm|_vm)?(\\.\\d+)?");

    /** pg_upgrade reads the catalog and the sequences. It treats the large objects like a table. */
    private static final String COPIED = """
         SELECT path FROM pg_class, pg_relation_filepath(oid) path
         WHERE (oid < 16384 OR relkind = 'S') AND relpersistence = 'p' AND NOT relisshared AND path IS NOT NULL
           AND oid NOT IN ('pg_largeobject'::regclass, 'pg_largeobject_loid_pn_index'::regclass)
         """;

    /**
     * The rehearsal also copies the smallest tables of extensions, because update scripts use them. Unlike
     * {@code pg_total_relation_size()}, this waits for no lock.
     */
    private static final String OF_EXTENSIONS = """
         SELECT unnest(paths) FROM (
             SELECT array_agg(path) AS paths, sum(sum(size)) OVER (ORDER BY sum(size), c.oid) AS total
             FROM pg_depend JOIN pg_class c ON classid = c.tableoid AND objid = c.oid,
                  unnest(ARRAY[c.oid, reltoastrelid]
                         || ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid IN (c.oid, reltoastrelid))) part,
                  pg_relation_filepath(part) path, pg_stat_file(path, true)
             WHERE deptype = 'e' AND c.oid >= 16384 AND relkind = 'r' AND relpersistence = 'p' AND path IS NOT NULL
             GROUP BY c.oid) tables
         WHERE total <= pg_size_bytes('32 MB')
         """;

    private static final String WAL_END =
            "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn()"
                    + " END - '0/0'";

    private static final List<String> COMPLETE =
            List.of("global", "pg_xact", "pg_multixact", "pg_logical", "pg_twophase");

    private static final int PAGE_BYTES_MAX = 32 << 10;

    private final Job job;
    private final Path real;
    private final List<OwnServer> databases;
    private final Path data;

    /** The logical slots that the standbys do not copy. */
    private final Set<String> ownSlots = new HashSet<>();

    Skeleton(Job job, Path data) throws IOException, InterruptedException {
        this.databases = job.server().databases();
        this.job = job;
        this.real = job.settings().pgdata();
        this.data = data;
    }

    Path data() {
        return data;
    }

    Set<String> ownSlots() {
        return ownSlots;
    }

    /** The mark is a permission, because hard links share it. */
    static boolean isStandIn(Path file) throws IOException {
        return Files.exists(file) && Files.getPosixFilePermissions(file).contains(PosixFilePermission.OWNER_EXECUTE);
    }

    /** While clients work, a sequence can appear after the catalog was listed. It then has a stand-in of one page. */
    boolean canBeNewSequence(Path standIn) {
        return !job.cutover().phase().isFrozen() && standIn.toFile().length() <= PAGE_BYTES_MAX;
    }

    /** The disk space of a skeleton, without its WAL. */
    static long bytes(Job job) throws IOException, InterruptedException {
        final Path real = job.settings().pgdata();
        long bytes = 0;
        for (OwnServer database : job.server().databases()) {
            for (String path : database.rows(COPIED)) {
                bytes += files(real.resolve(path)).stream()
                        .mapToLong(file -> file.toFile().length())
                        .sum();
            }
        }
        for (String directory : List.of("global", "pg_xact", "pg_multixact/members", "pg_multixact/offsets")) {
            bytes += DurableFile.list(real.resolve(directory)).stream()
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
        return bytes;
    }

    /** All segments of a relation and of its maps. */
    static List<Path> files(Path relation) {
        final List<Path> files = new ArrayList<>();
        for (String fork : List.of("", "_fsm", "_vm")) {
            Path file = Path.of(relation + fork);
            // An error must not be taken for the end of a table.
            for (int segment = 1; !Files.notExists(file); segment++) {
                files.add(file);
                if (!Files.exists(file)) {
                    break;
                }
                file = Path.of(relation + fork + "." + segment);
            }
        }
        return files;
    }

    /** While the files change. As with a base backup, the WAL since the last checkpoint makes the copy consistent. */
    void copyRunning() throws IOException, InterruptedException {
        job.server().rows("CHECKPOINT");
        final ControlData control = copyFiles(COPIED + " UNION " + OF_EXTENSIONS);
        final long end = Long.parseLong(job.server().rows(WAL_END).get(0));
        final FreeSpace space = new FreeSpace();
        space.add(real, 3 * (end - control.redo()));
        space.require("the rehearsal", "Free disk space");
        copyWal(control, control.redo(), end);
        // The replay of such a record would use the real directory of the tablespace.
        final List<String> records = new ArrayList<>();
        Program.of(
                        job.running().program("pg_waldump"),
                        "--path=" + data.resolve("pg_wal"),
                        "--timeline=" + control.timeline(),
                        "--start=" + WalEnd.lsn(control.redo()),
                        "--rmgr=Tablespace",
                        "--limit=1")
                .run(records::add);
        if (control.timeline() != job.own().end().epoch()
                || records.stream().anyMatch(line -> line.startsWith("rmgr:"))) {
            throw new Refusal("the primary or a tablespace has just changed", "Repeat the command.");
        }
        recover();
    }

    /** For the rehearsal. The real slots have unread WAL while clients work, so pg_upgrade gets new ones like them. */
    void imitateSlots() throws IOException, InterruptedException {
        if (job.own().node() != job.cutover().roles().primary()) {
            return;
        }
        final List<String> slots = job.server()
                .rows("SELECT encode(namesend(database), 'hex'), slot_name, two_phase::text,"
                        + " encode(namesend(plugin), 'hex')"
                        + UpgradeChecks.LOGICAL_SLOTS);
        if (slots.isEmpty()) {
            return;
        }
        TemporaryServer.run(job, job.running(), data, server -> {
            for (String row : slots) {
                final String[] slot = row.split("\\|", 4);
                server.asSuperuser(slot[0])
                        .rows("SELECT pg_create_logical_replication_slot('%s', %s, false, %s)"
                                .formatted(slot[1], TemporaryServer.literal(OwnServer.text(slot[3])), slot[2]));
            }
        });
    }

    /** After the shutdown of the primary. Only then have the subscribers read all WAL of their slots. */
    void copyStopped() throws IOException, InterruptedException {
        final ControlData control = copyFiles(COPIED);
        long start = control.redo();
        if (job.own().node() == job.cutover().roles().primary()) {
            for (String row : job.server()
                    .rows("SELECT slot_name, restart_lsn - '0/0', to_jsonb(pg_replication_slots) ->> 'failover'"
                            + UpgradeChecks.LOGICAL_SLOTS)) {
                final String[] slot = row.split("\\|", -1);
                if (job.running().number() < UpgradeChecks.KEEPS_REPLICATION || slot[1].isEmpty()) {
                    throw new IOException("replication slot \"" + slot[0] + "\" would be lost");
                }
                copyTree(real.resolve("pg_replslot").resolve(slot[0]));
                start = Math.min(start, Long.parseLong(slot[1]));
                if (!slot[2].equals("true")) {
                    ownSlots.add(slot[0]);
                }
            }
        }
        copyWal(control, start, job.own().end().position());
        recover();
    }

    private void recover() throws IOException, InterruptedException {
        for (OwnServer database : databases) {
            new SchemaChecks(job, database).requireSafe();
        }
        job.running().run("postgres", "--single", "-D", data, "template1");
    }

    private Path target(Path file) {
        return data.resolve(real.relativize(file));
    }

    /** @param copied a query for the paths of the relations that keep their content */
    private ControlData copyFiles(String copied) throws IOException, InterruptedException {
        DurableFile.createDirectory(data);
        for (Path entry : DurableFile.list(real)) {
            if (Files.isDirectory(entry) && ServerFiles.isData(entry)) {
                Files.createDirectory(target(entry));
            }
        }
        copy(real.resolve("PG_VERSION"));
        copy(real.resolve("global/pg_control"));
        final ControlData control = job.running().control(data);
        TemporaryServer.configure(job.values(), data, control.segmentBytes());
        for (String directory : COMPLETE) {
            copyTree(real.resolve(directory));
        }
        final List<Path> directories = createDatabaseDirectories();
        final Set<Path> used = new HashSet<>();
        for (OwnServer database : databases) {
            for (String path : database.rows(copied)) {
                used.add(Path.of(path).getParent().getFileName());
                for (Path file : files(real.resolve(path))) {
                    copy(file);
                }
            }
        }
        for (Path directory : directories) {
            // Nobody connects to template0, and the new release has its own.
            if (used.contains(directory.getFileName())) {
                addStandIns(directory);
            }
        }
        return control;
    }

    /** Returns the real directories of all databases in all tablespaces. */
    private List<Path> createDatabaseDirectories() throws IOException {
        final List<Path> directories = new ArrayList<>(DurableFile.list(real.resolve("base")));
        for (Path link : DurableFile.list(real.resolve("pg_tblspc"))) {
            if (!Files.isSymbolicLink(link)) {
                throw new Refusal(
                        "\"" + link + "\" is not a symbolic link", "Drop this tablespace, or move the file away.");
            }
            Files.createSymbolicLink(
                    target(link), Files.createDirectory(data.resolveSibling("tablespace" + link.getFileName())));
            for (Path version :
                    Tablespaces.files(link, Integer.toString(job.running().number()))) {
                Files.createDirectory(target(version));
                directories.addAll(DurableFile.list(version));
            }
        }
        directories.removeIf(directory -> !directory.getFileName().toString().matches("\\d+"));
        for (Path directory : directories) {
            Files.createDirectory(target(directory));
        }
        return directories;
    }

    /** They have the real sizes. Otherwise, the replay of WAL would fill them with zeros. */
    private void addStandIns(Path directory) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
            for (Path file : files) {
                final String name = file.getFileName().toString();
                final Matcher relation = RELATION.matcher(name);
                if (name.endsWith("_init") || name.equals("PG_VERSION") || name.equals("pg_filenode.map")) {
                    copy(file);
                } else if (relation.matches()
                        && !Files.exists(target(file))
                        && !Files.exists(file.resolveSibling(relation.group(1) + "_init"))) {
                    Files.createFile(
                            target(file),
                            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
                    try (RandomAccessFile standIn =
                            new RandomAccessFile(target(file).toFile(), "rw")) {
                        standIn.setLength(file.toFile().length());
                    }
                    if (!isStandIn(target(file)) || isStandIn(data.resolve("pg_hba.conf"))) {
                        throw new IOException("the file system of the data directory does not keep permissions");
                    }
                }
            }
        }
    }

    private void copyWal(ControlData control, long start, long end) throws IOException {
        final long size = control.segmentBytes();
        for (Path file : DurableFile.list(real.resolve("pg_wal"))) {
            final String name = file.getFileName().toString();
            if (name.matches("[0-9A-F]{24}")) {
                final long position = History.start(name, size);
                if (Long.parseLong(name, 0, 8, 16) <= control.timeline()
                        && position + size > start
                        && position <= end) {
                    copy(file);
                }
            } else if (name.equals("%08X.history".formatted(control.timeline()))) {
                copy(file);
            }
        }
    }

    private void copyTree(Path directory) throws IOException {
        Files.createDirectories(target(directory));
        for (Path entry : DurableFile.list(directory)) {
            if (Files.isDirectory(entry)) {
                copyTree(entry);
            } else if (!entry.endsWith("pg_control")) {
                copy(entry);
            }
        }
    }

    /** The copy does not get the permissions of the file, which could be those of a stand-in. */
    private void copy(Path file) throws IOException {
        try {
            Files.copy(file, target(file));
            Files.setPosixFilePermissions(
                    target(file), Set.of(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE));
        } catch (NoSuchFileException e) {
            // While clients work, the WAL has the reason why it was deleted.
            if (job.cutover().phase().isFrozen()) {
                throw e;
            }
        }
    }
}
