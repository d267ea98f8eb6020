package org.pgraft.shared.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;

/** A file is missing, or its content is not what was written. The node must not start with it. */
public final class CorruptFileException extends IOException {
    private static final long serialVersionUID = 1L;

    /** @param message what is wrong, with the path unless the caller adds it */
    public CorruptFileException(String message) {
        super(message);
    }

    /** @param reason how the corruption shows, lower case, no period */
    public CorruptFileException(Path file, String reason) {
        this("file \"" + file + "\" is corrupted: " + reason);
    }

    /** The same as an unchecked exception, for code that runs in an LMDB transaction. */
    public static UncheckedIOException unchecked(String message) {
        return new UncheckedIOException(message, new CorruptFileException(message));
    }
}
