package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.shared.os.FreeSpace;

/**
 * Where this server stores the primary's tablespaces. {@code native/failover/wal/tablespace.c} does the same for new
 * tablespaces.
 *
 * @param entries directories of other members, and those of this server
 */
public record TablespaceMapping(List<Entry> entries) {
    /** Applies to a directory and all below it. */
    public record Entry(Path from, Path to) {}

    /** @param setting a valid value of {@code pgraft.tablespace_mapping} */
    public static TablespaceMapping parse(String setting) {
        final List<Entry> entries = new ArrayList<>();
        for (String entry : setting.split(",")) {
            final int separator = entry.indexOf('=');
            if (separator > 0) {
                entries.add(new Entry(
                        Path.of(entry.substring(0, separator).strip()).normalize(),
                        Path.of(entry.substring(separator + 1).strip()).normalize()));
            }
        }
        return new TablespaceMapping(entries);
    }

    public Path map(Path location) {
        return entries.stream()
                .filter(entry -> location.startsWith(entry.from))
                .findFirst()
                .map(entry -> entry.to.resolve(entry.from.relativize(location)).normalize())
                .orElse(location);
    }

    /**
     * Prepares the directories for a copy.
     *
     * @param sizes size and location of each tablespace of the primary; the location is empty for those in the data
     *     directory
     * @param name the folder for the copy
     * @param space receives the space that the copy needs
     * @return the arguments for pg_basebackup
     * @throws IOException if a directory cannot be used; the message is for operators
     */
    List<String> prepare(List<String> sizes, ServerFiles files, String name, FreeSpace space) throws IOException {
        final List<String> arguments = new ArrayList<>();
        for (String tablespace : sizes) {
            final String[] parts = tablespace.split("\\|", 2);
            final long size = Long.parseLong(parts[0]);
            if (!parts[1].startsWith("/")) {
                space.add(files.data(), size);
                continue;
            }
            final Path local = map(Path.of(parts[1]));
            check(local, files);
            space.add(local, size);
            arguments.add("--tablespace-mapping=" + escape(parts[1]) + "="
                    + escape(Tablespaces.createFolder(local, name).toString()));
        }
        return arguments;
    }

    private static String escape(String path) {
        return path.replace("=", "\\=");
    }

    /** Fails unless this server can have the files of a tablespace in a directory. */
    public static void check(Path local, ServerFiles files) throws IOException {
        if (!Files.isDirectory(local) || !Files.isWritable(local)) {
            throw new IOException("directory \"" + local + "\" of a tablespace "
                    + (Files.isDirectory(local) ? "is not writable" : "does not exist")
                    + ". Create it for the user of the server, or name another one in pgraft.tablespace_mapping");
        }
        final List<Path> used = Tablespaces.files(local, files.version());
        if (!used.isEmpty() && !Tablespaces.directories(files.data()).contains(local)) {
            throw new IOException("\"" + used.get(0)
                    + "\" belongs to another server, or to earlier data of this one. If nobody needs it, delete it."
                    + " Otherwise, name another directory in pgraft.tablespace_mapping");
        }
    }
}
