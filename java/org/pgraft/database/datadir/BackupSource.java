package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.util.function.Consumer;
import org.pgraft.database.rules.FailoverState;

/** Makes the files of a standby from a base backup and the WAL archive, so that the primary need not send them. */
@FunctionalInterface
public interface BackupSource {
    /** The backup cannot be used, and another attempt would not help. */
    final class UnusableException extends IOException {
        private static final long serialVersionUID = 1L;

        public UnusableException(Exception cause) {
            super(
                    cause instanceof RuntimeException || cause instanceof FileSystemException
                            ? cause.toString()
                            : cause.getMessage(),
                    cause);
        }
    }

    /**
     * Fills a folder with files that can stream from the primary, and writes them to disk. Blocks.
     *
     * @param primary its connection string
     * @return false if the settings name no backup
     */
    boolean fill(String folder, String primary, FailoverState state, Consumer<String> progress)
            throws IOException, InterruptedException;
}
