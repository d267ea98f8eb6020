package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;

/** The command with which the guide deletes old WAL. pg_archivecleanup compares names without their timelines. */
final class ArchiveCleanupTest {
    @TempDir
    Path archive;

    private void backUp(String name, String firstFile) throws IOException {
        Files.writeString(
                Files.createDirectories(archive.resolve("base/" + name)).resolve("backup_label"),
                "START WAL LOCATION: 0/28 (file " + firstFile + ")\n");
    }

    @Test
    void when_positions_have_gone_back_in_a_restore_then_the_wal_of_the_newest_backup_stays() throws IOException {
        backUp("monday", "000000020000000000000020");
        backUp("tuesday", "00000004000000000000000A");
        final String command = ArchiveCleanup.script(archive + "/base", archive + "/wal");

        final String firstKept = Command.run(List.of("sh", "-ec", "pg_archivecleanup() { echo $2; }\n" + command))
                .orFail(command)
                .text();

        assertEquals("00000004000000000000000A", firstKept.strip());
    }
}
