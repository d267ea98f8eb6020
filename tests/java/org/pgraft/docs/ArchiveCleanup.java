package org.pgraft.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The commands with which the guide deletes old WAL. */
public final class ArchiveCleanup {
    private ArchiveCleanup() {}

    /** The script for these directories. */
    public static String script(String backups, String wal) throws IOException {
        return Files.readString(Path.of("docs/how-to/back-up-the-database.md"))
                .replaceFirst("(?s).*```sh\n([^`]*pg_archivecleanup[^`]*)```.*", "$1")
                .replace("/mnt/archive/base", backups)
                .replace("/mnt/archive/wal/17", wal);
    }
}
