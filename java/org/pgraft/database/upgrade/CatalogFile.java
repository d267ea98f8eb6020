package org.pgraft.database.upgrade;

import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.pgraft.database.cutover.work.Folders;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.datadir.Tablespaces;
import org.pgraft.shared.os.DurableFile;

/** The result of pg_upgrade as one ZIP file: all new files, and the list of the relations that stay as they are. */
public record CatalogFile(Folders folders) {
    private static final int PART_BYTES = 256 << 10;

    /** The entry with the list. Each line has the old and the new path. */
    private static final String LINKS = "links";

    /** The comment of entries that only the source unpacks. */
    private static final String OWN = "own";

    /** Most files of a small database are the same as in template0. Their entries are empty, and have this comment. */
    private static final String AS_TEMPLATE = "template";

    private static final String TEMPLATE = "base/4";

    private Path path() {
        return folders.catalog().resolve("catalog.zip");
    }

    /** Creates the file, and returns its checksum. */
    long pack(Path converted, Skeleton skeleton) throws IOException {
        final Path links = converted.resolveSibling(LINKS);
        final Path draft = converted.resolveSibling("catalog.zip");
        try (ZipOutputStream zip =
                new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(draft), PART_BYTES))) {
            zip.setLevel(Deflater.BEST_SPEED);
            try (Writer list = Files.newBufferedWriter(links);
                    Stream<Path> files = Files.walk(converted, FileVisitOption.FOLLOW_LINKS)) {
                for (Iterator<Path> all = files.iterator(); all.hasNext(); ) {
                    final Path name = converted.relativize(all.next());
                    if (belongsToServer(name) && !listIfLinked(converted, name, skeleton, list)) {
                        final boolean own = name.startsWith("pg_replslot")
                                && name.getNameCount() > 1
                                && skeleton.ownSlots().contains(name.getName(1).toString());
                        add(
                                zip,
                                converted.resolve(name),
                                name.toString(),
                                own ? OWN : isAsInTemplate(converted, name) ? AS_TEMPLATE : null);
                    }
                }
            }
            add(zip, links, LINKS, null);
        }
        Files.createDirectories(folders.catalog());
        Files.move(draft, path(), StandardCopyOption.REPLACE_EXISTING);
        return DurableFile.checksum(path());
    }

    /** The directory of a tablespace also has the old files. */
    private boolean belongsToServer(Path name) throws IOException {
        if (isInTablespace(name)) {
            return !name.getName(2)
                    .toString()
                    .startsWith("PG_" + folders.files().version() + "_");
        }
        return ServerFiles.isData(name.getName(0)) && !name.endsWith("pg_internal.init");
    }

    private static boolean isInTablespace(Path name) {
        return name.startsWith("pg_tblspc") && name.getNameCount() > 2;
    }

    /**
     * pg_upgrade keeps the numbers of databases, tablespaces and relations. If a later release changes the format of a
     * relation, it has converted a stand-in. That must not replace the data.
     */
    private boolean listIfLinked(Path converted, Path name, Skeleton skeleton, Writer list) throws IOException {
        final Path file = converted.resolve(name);
        final Matcher relation = Skeleton.RELATION.matcher(name.getFileName().toString());
        if (!relation.matches() || Files.isDirectory(file)) {
            return false;
        }
        final Path old = isInTablespace(name)
                ? Tablespaces.files(
                                skeleton.data().resolve(name.subpath(0, 2)),
                                folders.files().version())
                        .get(0)
                        .resolve(name.subpath(3, name.getNameCount()))
                : skeleton.data().resolve(name);
        if (!Skeleton.isStandIn(file) && !Skeleton.isStandIn(old.resolveSibling(relation.group(1)))) {
            return false;
        }
        final boolean first = name.endsWith(relation.group(1));
        if (!Skeleton.isStandIn(file) && skeleton.canBeNewSequence(old)) {
            return false;
        }
        if ((first || old.toFile().length() > 0) && !(Files.exists(old) && Files.isSameFile(old, file))) {
            throw new IOException("pg_upgrade has not kept file \"" + name + "\" as it was");
        }
        if (first) {
            list.write(skeleton.data().relativize(old) + " " + name + "\n");
        }
        return true;
    }

    private static boolean isAsInTemplate(Path converted, Path name) throws IOException {
        final Path file = converted.resolve(name);
        final Path original = converted.resolve(TEMPLATE).resolve(name.getFileName());
        return !file.equals(original)
                && Files.isRegularFile(file)
                && Files.isRegularFile(original)
                && Files.mismatch(file, original) < 0;
    }

    private static void add(ZipOutputStream zip, Path file, String name, String comment) throws IOException {
        final ZipEntry entry = new ZipEntry(Files.isDirectory(file) ? name + "/" : name);
        entry.setComment(comment);
        zip.putNextEntry(entry);
        if (!entry.isDirectory() && !AS_TEMPLATE.equals(comment)) {
            Files.copy(file, zip);
        }
    }

    /** Returns bytes for another member; none at the end. */
    public ByteBuffer part(long offset) throws IOException {
        try (FileChannel file = FileChannel.open(path())) {
            final ByteBuffer part = ByteBuffer.allocate(PART_BYTES);
            file.read(part, Math.max(0, offset));
            return part.flip();
        }
    }

    /** Gets the file from the source, or else from any other member. */
    void fetch(CatalogSource peers, int source, long checksum) throws IOException, InterruptedException {
        if (Files.exists(path()) && DurableFile.checksum(path()) == checksum) {
            return;
        }
        final Path draft = Files.createDirectories(folders.catalog()).resolve("draft");
        final List<String> errors = new ArrayList<>();
        for (int node : peers.members().stream()
                .sorted(Comparator.comparing(member -> member != source))
                .toList()) {
            try (FileChannel file = FileChannel.open(
                    draft, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE)) {
                for (ByteBuffer part = peers.read(node, folders.id(), 0);
                        part.hasRemaining();
                        part = peers.read(node, folders.id(), file.position())) {
                    DurableFile.writeAll(file, part);
                }
                if (DurableFile.checksum(draft) == checksum) {
                    Files.move(draft, path(), StandardCopyOption.REPLACE_EXISTING);
                    return;
                }
                errors.add("the copy of " + peers.labels().of(node) + " is corrupted");
            } catch (IOException e) {
                errors.add(e.getMessage());
            }
        }
        throw new IOException("could not get the new catalog: " + String.join("; ", errors));
    }

    /** Creates a folder with the complete new data of this server. It is not on disk yet. */
    void unpack(String purpose, boolean isSource, NewRelease next) throws IOException, InterruptedException {
        final Path real = folders.files().data();
        final Path folder = folders.create(purpose);
        Files.createSymbolicLink(folder.resolve("pg_wal"), folders.files().walFolder(folders.name(purpose)));
        Files.createDirectory(folder.resolve("pg_tblspc"));
        for (Path link : DurableFile.list(real.resolve("pg_tblspc"))) {
            Files.createSymbolicLink(
                    folder.resolve(real.relativize(link)),
                    Tablespaces.createFolder(Files.readSymbolicLink(link), folders.name(purpose)));
        }
        try (ZipFile zip = new ZipFile(path().toFile())) {
            for (Iterator<? extends ZipEntry> all = zip.entries().asIterator(); all.hasNext(); ) {
                final ZipEntry entry = all.next();
                if (!AS_TEMPLATE.equals(entry.getComment()) && (isSource || !OWN.equals(entry.getComment()))) {
                    extract(zip, entry, below(folder, entry.getName()));
                }
            }
            for (Iterator<? extends ZipEntry> all = zip.stream()
                            .filter(entry -> AS_TEMPLATE.equals(entry.getComment()))
                            .iterator();
                    all.hasNext(); ) {
                final Path target = below(folder, all.next().getName());
                Files.copy(folder.resolve(TEMPLATE).resolve(target.getFileName()), target);
            }
        }
        next.keepChecksums(folder);
        try (BufferedReader links = Files.newBufferedReader(folder.resolve(LINKS))) {
            for (String line = links.readLine(); line != null; line = links.readLine()) {
                final String[] paths = line.split(" ", 2);
                link(below(real, paths[0]), below(folder, paths[1]));
            }
        }
    }

    private static void extract(ZipFile zip, ZipEntry entry, Path target) throws IOException {
        if (!entry.isDirectory()) {
            try (InputStream content = zip.getInputStream(entry)) {
                Files.copy(content, target);
            }
        } else if (!Files.isDirectory(target)) {
            Files.createDirectory(target);
        }
    }

    /** Each server links the files that it has, because maps and empty segments can differ. */
    private static void link(Path relation, Path target) throws IOException {
        if (!Files.exists(relation)) {
            throw new NoSuchFileException(relation.toString());
        }
        for (Path file : Skeleton.files(relation)) {
            Files.createLink(target.resolveSibling(file.getFileName()), file);
        }
    }

    private static Path below(Path directory, String name) throws IOException {
        if (name.startsWith("/") || name.contains("..")) {
            throw new IOException("the new catalog has an invalid path");
        }
        return directory.resolve(name);
    }
}
