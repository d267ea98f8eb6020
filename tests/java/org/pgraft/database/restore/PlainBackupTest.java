package org.pgraft.database.restore;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A directory with several backups. */
final class PlainBackupTest {
    @TempDir
    private Path place;

    private Path create(String name, long second, String... files) throws IOException {
        final Path directory = place.resolve(name);
        for (String file : files) {
            Files.createDirectories(directory.resolve(file).getParent());
            Files.writeString(directory.resolve(file), "");
        }
        return Files.setLastModifiedTime(directory, FileTime.from(Instant.ofEpochSecond(second)));
    }

    @Test
    void when_newer_backups_before_the_target_cannot_be_used_then_they_are_found() throws IOException {
        create("older", 1, "base.tar");
        create("complete", 3, "backup_manifest", "backup_label", "PG_VERSION", "global/pg_control");
        final Path tar = create("tar", 4, "base.tar.zst", "backup_manifest");
        final Path interrupted = create("interrupted", 5, "backup_label");
        create("archive", 6, "000000010000000000000001");
        create("after the target", 8, "base.tar");

        assertEquals(
                Set.of(tar, interrupted),
                Set.copyOf(PlainBackup.unusable(place, Instant.ofEpochSecond(2), Instant.ofEpochSecond(7))));
    }
}
