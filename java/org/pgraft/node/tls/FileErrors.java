package org.pgraft.node.tls;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.pgraft.shared.os.ConfigException;

/**
 * Errors on reading a file, with PostgreSQL's wording. The messages of Java's exceptions contain only the file name.
 */
final class FileErrors {
    private FileErrors() {}

    /** @param kind the kind of file, for example "token file" */
    static ConfigException unreadable(String kind, Path file, IOException cause) {
        return new ConfigException(
                "could not read " + kind + " \"" + file + "\": " + describe(cause),
                "The file must exist, and the operating system user that runs the server must be able to read it.");
    }

    static String describe(IOException cause) {
        if (cause instanceof NoSuchFileException) {
            return "No such file or directory";
        }
        if (cause instanceof AccessDeniedException) {
            return "Permission denied";
        }
        if (cause instanceof FileSystemException failure && failure.getReason() != null) {
            return failure.getReason();
        }
        return String.valueOf(cause.getMessage());
    }
}
