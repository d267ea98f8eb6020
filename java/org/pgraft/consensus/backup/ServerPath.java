package org.pgraft.consensus.backup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/**
 * Checks the names of backup files on the server. The users may access the server's files anyway, so the checks only
 * prevent mistakes. Immutable; reads the file system.
 */
public final class ServerPath {
    /** PostgreSQL's own limit, MAXPGPATH. */
    private static final int BYTES_MAX = 1023;

    private final List<Path> excluded;

    /** @param excluded directories in which no backup may be written */
    public ServerPath(List<Path> excluded) {
        this.excluded = List.copyOf(excluded);
    }

    /**
     * Returns the path of an existing backup. Only regular files are allowed, because opening a pipe could block
     * forever.
     *
     * @throws PgraftException if the path is not absolute, or not a regular file
     */
    Path toRead(String name) throws PgraftException {
        final Path path = absolute(name);
        if (Files.exists(path) && !Files.isRegularFile(path)) {
            throw refused("\"" + path + "\" is not a regular file", "");
        }
        return path;
    }

    private static Path absolute(String name) throws PgraftException {
        final int bytes = name.getBytes(StandardCharsets.UTF_8).length;
        if (bytes == 0 || bytes > BYTES_MAX) {
            throw refused("path must have 1 to " + BYTES_MAX + " bytes", "The path has " + bytes + " bytes.");
        }
        final Path path;
        try {
            path = Path.of(name);
        } catch (InvalidPathException e) {
            throw refused("path is invalid", e.getReason() + ".");
        }
        if (!path.isAbsolute() || path.getFileName() == null) {
            throw refused("path must be absolute and name a file on the server", "");
        }
        return path.normalize();
    }

    /**
     * Returns the path of a new backup.
     *
     * @throws PgraftException if the path is not absolute, or its directory does not exist or is excluded
     * @throws IOException if the directory cannot be checked
     */
    Path toWrite(String name) throws PgraftException, IOException {
        final Path path = absolute(name);
        final Path directory = path.getParent();
        if (directory == null || !Files.isDirectory(directory)) {
            throw new PgraftException(SqlState.NO_SUCH_FILE, "directory \"" + directory + "\" does not exist");
        }
        final Path real = directory.toRealPath();
        for (Path own : excluded) {
            if (Files.exists(own) && real.startsWith(own.toRealPath())) {
                throw refused(
                        "a backup must not be written to \"" + own + "\"",
                        "The backup would be lost together with the original data.");
            }
        }
        return real.resolve(path.getFileName());
    }

    private static PgraftException refused(String message, String detail) {
        return new PgraftException(
                SqlState.BAD_ARGUMENT, message, detail, "Use an absolute path outside PGDATA and pgraft.data_dir.");
    }
}
