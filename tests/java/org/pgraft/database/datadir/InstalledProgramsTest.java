package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.datadir.InstalledPrograms.Rewound;
import org.pgraft.harness.Await;

/** Somebody stops the server while pg_rewind runs. */
final class InstalledProgramsTest {
    @TempDir
    Path directory;

    /** Runs a script instead of pg_rewind. */
    private CompletableFuture<Rewound> rewind(InstalledPrograms programs, String script) throws Exception {
        final Path file = directory.resolve("pg_rewind");
        Files.writeString(file, "#!/bin/sh\ncd " + directory + "\n" + script);
        assertTrue(file.toFile().setExecutable(true));
        return CompletableFuture.supplyAsync(() -> {
            try {
                return programs.rewind(directory, "host=a");
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        });
    }

    @Test
    void when_pg_rewind_only_reads_then_it_is_killed_and_the_files_can_be_used() throws Exception {
        final InstalledPrograms programs = new InstalledPrograms(directory);
        final CompletableFuture<Rewound> result =
                rewind(programs, "echo reading WAL in target; touch started; sleep 1000");
        Await.until("pg_rewind runs", () -> Files.exists(directory.resolve("started")));
        programs.stop();
        assertEquals(Rewound.CANCELED, result.get());
    }

    @Test
    void when_pg_rewind_changes_files_then_it_may_finish() throws Exception {
        final InstalledPrograms programs = new InstalledPrograms(directory);
        final CompletableFuture<Rewound> result =
                rewind(programs, "echo need to copy 1 MB; while [ ! -e finish ]; do sleep 0.05; done");
        Await.until("pg_rewind changes files", programs::isChanging);
        programs.stop();
        Files.createFile(directory.resolve("finish"));
        assertEquals(Rewound.DONE, result.get());
    }

    /** It can be killed before its last output was read. */
    @Test
    void when_pg_rewind_is_killed_after_its_first_change_then_the_files_cannot_be_used() throws Exception {
        assertEquals(
                Rewound.INCOMPLETE,
                rewind(new InstalledPrograms(directory), "echo need to copy 1 MB; kill -9 $$")
                        .get());
    }

    @Test
    void when_the_server_stops_before_pg_rewind_then_it_does_not_start() throws Exception {
        final InstalledPrograms programs = new InstalledPrograms(directory);
        programs.stop();
        assertEquals(
                Rewound.CANCELED, rewind(programs, "echo need to copy 1 MB").get());
    }
}
