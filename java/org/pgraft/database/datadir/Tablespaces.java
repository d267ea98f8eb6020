package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.shared.os.DurableFile;

/**
 * The files of a server in other directories than the data directory.
 *
 * <p>PostgreSQL uses one directory per major version below the location of a tablespace. The files of a folder are in a
 * folder of the same name there, because the location can be another disk. The links in {@code pg_tblspc} always point
 * to the files, so PostgreSQL's programs find them in both places.
 */
public final class Tablespaces {
    private static final String LINKS = "pg_tblspc";

    private Tablespaces() {}

    /** The directory for the files of a folder. */
    static Path folder(Path location, String name) {
        return location.resolve(ServerFiles.WORK).resolve(name);
    }

    /** Creates an empty directory for the files of a folder. An interrupted copy can have left files there. */
    public static Path createFolder(Path location, String name) throws IOException {
        final Path folder = folder(location, name);
        delete(location, name);
        new FileChanges().createDirectory(folder);
        return folder;
    }

    /**
     * The directories of tablespaces.
     *
     * @param data a data directory or a folder
     */
    public static List<Path> directories(Path data) throws IOException {
        final List<Path> directories = new ArrayList<>();
        for (Path link : links(data)) {
            directories.add(existing(Files.readSymbolicLink(link)));
        }
        return directories;
    }

    /** The location of each tablespace, by its object id. For a folder, it is the place to which its files move. */
    public static Map<String, Path> locations(Path data) throws IOException {
        final Map<String, Path> locations = new HashMap<>();
        for (Path link : links(data)) {
            locations.put(link.getFileName().toString(), location(link));
        }
        return locations;
    }

    /** What belongs to a major version in the directory of a tablespace. */
    public static List<Path> files(Path directory, String version) throws IOException {
        return DurableFile.list(directory).stream()
                .filter(file -> isOf(file, version))
                .toList();
    }

    private static boolean isOf(Path file, String version) {
        return file.getFileName().toString().startsWith("PG_" + version + "_");
    }

    /** Other entries are tablespaces in the data directory itself, which PostgreSQL's developers use. */
    private static List<Path> links(Path... directories) throws IOException {
        final List<Path> links = new ArrayList<>();
        for (Path directory : directories) {
            links.addAll(DurableFile.list(directory.resolve(LINKS)));
        }
        links.removeIf(file ->
                !Files.isSymbolicLink(file) || !file.getFileName().toString().matches("[0-9]+"));
        return links;
    }

    private static Path location(Path link) throws IOException {
        final Path target = Files.readSymbolicLink(link);
        final Path parent = target.getParent();
        return parent != null && parent.endsWith(ServerFiles.WORK) ? parent.getParent() : target;
    }

    /** Moves the server's files to a folder. After a crash, the links can be in either place. */
    static void moveOut(ServerFiles server, String name, FileChanges changes) throws IOException {
        final String version = server.version();
        for (Path link : links(server.data(), server.folder(name))) {
            final Path location = existing(location(link));
            final Path folder = folder(location, name);
            changes.createDirectory(folder);
            changes.moveAll(location, folder, file -> isOf(file, version));
            changes.relink(link, folder);
        }
    }

    /** Moves the files of a folder to their places. */
    static void moveIn(ServerFiles server, String name, FileChanges changes) throws IOException {
        final String version = server.version();
        for (Path link : links(server.folder(name), server.data())) {
            final Path location = existing(location(link));
            if (Files.isDirectory(folder(location, name))) {
                changes.moveAll(folder(location, name), location, file -> isOf(file, version));
            }
            changes.relink(link, location);
        }
    }

    /** A disk may not be mounted yet. */
    private static Path existing(Path location) throws IOException {
        if (!Files.isDirectory(location)) {
            throw new IOException("directory \"" + location + "\" of a tablespace does not exist");
        }
        return location;
    }

    /**
     * Deletes the files of a folder. An interrupted copy may have no links yet, so this also looks below the server's
     * own tablespaces.
     */
    static void delete(ServerFiles server, String name) throws IOException {
        for (Path link : links(server.folder(name), server.data())) {
            delete(location(link), name);
        }
    }

    private static void delete(Path location, String name) throws IOException {
        final Path folder = folder(location, name);
        if (Files.exists(folder)) {
            DurableFile.delete(folder);
            try {
                Files.delete(folder.getParent());
            } catch (DirectoryNotEmptyException e) {
                // There are other folders.
            }
        }
    }
}
