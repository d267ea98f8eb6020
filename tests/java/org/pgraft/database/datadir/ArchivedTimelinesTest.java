package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;

/** The latest timeline in an archive, which here is a directory. */
final class ArchivedTimelinesTest {
    private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);

    @TempDir
    private Path root;

    private Path data;

    @BeforeEach
    void createArchive() throws Exception {
        data = Files.createDirectory(root.resolve("data"));
        for (String file : new String[] {"0000000A", "0000000B", "0000000D"}) {
            Files.writeString(root.resolve(file + ".history"), "9\t0/3000000\tno recovery target specified\n");
        }
    }

    private String copy() {
        return "test %% = '%%' && cp " + root + "/%f " + data + "/%p";
    }

    @Test
    void when_the_archive_has_later_timelines_then_the_last_one_before_a_gap_is_found() throws Exception {
        try (ArchivedTimelines archive = new ArchivedTimelines(data, true, copy())) {
            assertFalse(archive.hasSearched());
            archive.round(9, 1);
            Await.until("the search has ended", archive::hasSearched);
            assertEquals(11, archive.latest());
            assertEquals(11, archive.latestAfter(9));
            assertEquals(0, archive.latestAfter(8), "timeline 9 may be missing");

            Files.copy(root.resolve("0000000B.history"), root.resolve("0000000C.history"));
            archive.round(9, 1 + MINUTE);
            Await.value("the latest timeline", archive::latest, found -> found == 13);
        }
    }

    @Test
    void when_the_command_hangs_then_the_next_search_replaces_it() throws Exception {
        try (ArchivedTimelines archive = new ArchivedTimelines(data, true, "sleep 1000; true")) {
            archive.round(9, 1);
            archive.setCommand(copy());
            archive.round(9, 2);
            Await.value("the latest timeline", archive::latest, found -> found == 11);
        }
    }

    /** Creates the file NAME.started, and waits for the file NAME before it copies. */
    private String slowCopy(String name) {
        Path gate = root.resolve(name);
        return "touch " + gate + ".started; until [ -e " + gate + " ]; do sleep 0.05; done; " + copy();
    }

    private void awaitStart(String name) throws Exception {
        Await.until("the command runs", () -> Files.exists(root.resolve(name + ".started")));
    }

    @Test
    void when_the_configuration_is_reloaded_during_a_search_then_the_search_continues() throws Exception {
        String command = "echo %f >>" + root.resolve("called") + "; " + slowCopy("answer");
        try (ArchivedTimelines archive = new ArchivedTimelines(data, true, command)) {
            archive.round(10, 1);
            awaitStart("answer");
            archive.setCommand(command);
            archive.round(10, 2);
            Files.createFile(root.resolve("answer"));
            Await.value("the latest timeline", archive::latest, found -> found == 11);
            Await.until("the search has ended", archive::hasSearched);
            assertEquals(List.of("0000000B.history", "0000000C.history"), Files.readAllLines(root.resolve("called")));
        }
    }

    @Test
    void when_the_command_changes_during_the_first_search_then_only_the_new_search_counts() throws Exception {
        try (ArchivedTimelines archive = new ArchivedTimelines(data, true, slowCopy("old"))) {
            archive.round(9, 1);
            awaitStart("old");
            archive.setCommand(slowCopy("new"));
            archive.round(9, 2);
            awaitStart("new");
            assertFalse(archive.hasSearched());
            Files.createFile(root.resolve("new"));
            Await.until("the search has ended", archive::hasSearched);
            assertEquals(11, archive.latest());
        }
    }

    @Test
    void when_the_command_succeeds_without_a_history_file_then_nothing_is_found() throws Exception {
        Path called = root.resolve("called");
        try (ArchivedTimelines archive =
                new ArchivedTimelines(data, true, "echo error >" + data + "/%p; echo %f >>" + called)) {
            archive.round(9, 1);
            Await.until("the command has ended", () -> Files.exists(called) && Files.size(called) > 0);
            archive.round(9, 1 + MINUTE);
            Await.until(
                    "the command has ended again",
                    () -> Files.readAllLines(called).size() == 2);
            assertEquals("0000000A.history", Files.readAllLines(called).get(1));
            assertEquals(0, archive.latest());
        }
    }
}
