package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.datadir.InstalledPrograms.Rewound;
import org.pgraft.database.datadir.ServerFiles.Kind;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.WalEnd;

/** The files of a server are exchanged. The process is stopped before each change, and the next start continues. */
final class OfflineTest {
    private static final byte IN_RECOVERY = 5;
    private static final byte SHUT_DOWN = 1;

    private static final List<String> DATA = List.of(
            "PG_VERSION",
            "global/pg_control",
            "global/1262",
            "base/1/1259",
            "pg_xact/0000",
            "pg_wal/000000010000000000000001",
            "pg_wal/archive_status/x.done",
            "pg_tblspc/16385/PG_old_1/5/16400");

    private static final List<String> OWN =
            List.of("postgresql.conf", "pgraft.identity", "conf.d/own.conf", "log/server.log");

    @TempDir
    Path root;

    /** The process was killed. */
    private static final class Killed extends Error {
        private static final long serialVersionUID = 1L;
    }

    /** PostgreSQL's programs. */
    private static final class Programs extends InstalledPrograms {
        private final Rewound result;
        private boolean ready = true;
        private boolean killed;

        Programs(Rewound result, boolean killed) {
            super(Path.of(""));
            this.result = result;
            this.killed = killed;
        }

        @Override
        public void create(Path data, Path wal) throws IOException {
            createServer(data, wal, "empty");
        }

        @Override
        public boolean prepareRewind(Path data, String primary) {
            return ready;
        }

        @Override
        public Rewound rewind(Path data, String primary) throws IOException {
            assertTrue(ready);
            assertEquals("host=a port=1", primary);
            assertEquals("old", read(data, "pg_wal/000000010000000000000001"));
            if (result != Rewound.UNCHANGED && result != Rewound.CANCELED) {
                Files.writeString(data.resolve("base/1/1259"), "rewound");
            }
            if (killed) {
                killed = false;
                throw new Killed();
            }
            return result;
        }
    }

    private static String read(Path data, String name) throws IOException {
        final String text = Files.readString(data.resolve(name));
        return name.endsWith("pg_control") ? text.substring(20) : text;
    }

    /** The tablespace of a server is next to its data directory. */
    private static Path tablespace(ServerFiles files) {
        return files.data().resolveSibling("disk of " + files.data().getFileName());
    }

    private static void createServer(Path data, Path wal, String label) throws IOException {
        final boolean isFolder = data.getParent().endsWith("pgsql_tmp");
        final Path location = tablespace(
                new ServerFiles(isFolder ? data.getParent().getParent().getParent() : data));
        final Path target =
                isFolder ? Tablespaces.folder(location, data.getFileName().toString()) : location;
        Files.createDirectories(target);
        Files.createDirectories(data.resolve("pg_tblspc"));
        Files.createSymbolicLink(data.resolve("pg_tblspc/16385"), target);
        for (String name : DATA) {
            final Path file = name.startsWith("pg_wal/") ? wal.resolve(name.substring(7)) : data.resolve(name);
            Files.createDirectories(file.getParent());
            Files.writeString(file, name.endsWith("pg_control") ? control(IN_RECOVERY) + label : label);
        }
    }

    private static String control(byte state) {
        return "0123456789abcdef" + (char) state + "\0\0\0";
    }

    private ServerFiles server(int number) throws IOException {
        final Path data = root.resolve("data" + number);
        createServer(data, data.resolve("pg_wal"), "old");
        for (String name : OWN) {
            Files.createDirectories(data.resolve(name).getParent());
            Files.writeString(data.resolve(name), "own");
        }
        return new ServerFiles(data);
    }

    /** The labels of the server's files, by file. */
    private static Map<String, String> labels(Path data) throws IOException {
        final Map<String, String> labels = new TreeMap<>();
        for (String name : DATA) {
            labels.put(name, Files.exists(data.resolve(name)) ? read(data, name) : "missing");
        }
        return labels;
    }

    private static void assertServer(String label, Path data) throws IOException {
        final Map<String, String> expected = new TreeMap<>();
        DATA.forEach(name -> expected.put(name, label));
        final Map<String, String> found = labels(data);
        found.put("PG_VERSION", label);
        assertEquals(expected, found);
        if (!data.getParent().endsWith("pgsql_tmp")) {
            assertEquals(tablespace(new ServerFiles(data)), Files.readSymbolicLink(data.resolve("pg_tblspc/16385")));
        }
    }

    private static void assertOwnFiles(ServerFiles files) throws IOException {
        for (String name : OWN) {
            assertEquals("own", Files.readString(files.data().resolve(name)));
        }
        assertFalse(OfflinePlan.exists(files));
    }

    /** What must be true in the end. */
    private interface Check {
        void accept(ServerFiles files) throws IOException;
    }

    /** Carries out a plan as often as it has changes, and stops it before another one each time. */
    private void stopEverywhere(OfflinePlan plan, Rewound rewound, Check check) throws Exception {
        stopEverywhere(plan, rewound, files -> {}, files -> {}, check);
    }

    private void stopEverywhere(OfflinePlan plan, Rewound rewound, Check prepare, Check whenStopped, Check check)
            throws Exception {
        final int[] left = {0};
        final FileChanges changes = new FileChanges() {
            @Override
            void beforeChange() {
                if (--left[0] == 0) {
                    throw new Killed();
                }
            }
        };
        boolean stopped = true;
        for (int number = 1; stopped; number++) {
            final ServerFiles files = server(number);
            createServer(files.folder("new-1"), files.walFolder("new-1"), "new");
            prepare.accept(files);
            plan.write(files);
            left[0] = number;
            try {
                new Offline(files, changes, new Programs(rewound, false)).run();
                stopped = false;
            } catch (Killed e) {
                whenStopped.accept(files);
                assertTrue(
                        Files.size(files.data().resolve("PG_VERSION")) > 0,
                        "PostgreSQL loads pgraft only if this file exists");
                assertTrue(
                        Files.size(files.data().resolve("global/pg_control")) > 0,
                        "PostgreSQL loads pgraft only if this file exists");
                // A server that starts without pgraft creates this directory before it finds the guard.
                Files.createDirectories(files.data().resolve("pg_wal/archive_status"));
                left[0] = 0;
                new Offline(files, changes, new Programs(rewound, false)).run();
            }
            assertOwnFiles(files);
            check.accept(files);
            DurableFile.delete(files.data());
        }
    }

    @Test
    void when_the_change_to_a_server_without_data_is_interrupted_then_the_old_files_are_complete() throws Exception {
        stopEverywhere(OfflinePlan.makeRoom("old-1-2-ff", "empty-1"), Rewound.DONE, files -> {
            assertServer("empty", files.data());
            assertServer("old", files.folder("old-1-2-ff"));
        });
    }

    @Test
    void when_the_exchange_is_stopped_anywhere_then_the_next_start_finishes_it() throws Exception {
        stopEverywhere(OfflinePlan.copy("old-1", "new-1"), Rewound.DONE, files -> {
            assertServer("new", files.data());
            assertServer("old", files.folder("old-1"));
            assertTrue(files.isCopied());
        });
    }

    @Test
    void when_a_change_of_the_release_is_stopped_anywhere_then_one_release_can_start_and_finishes_it()
            throws Exception {
        stopEverywhere(
                OfflinePlan.cutOver("old-1", "new-1"),
                Rewound.DONE,
                files -> {
                    final Path folder = Tablespaces.folder(tablespace(files), "new-1");
                    Files.move(folder.resolve("PG_old_1"), folder.resolve("PG_new_2"));
                },
                files -> assertEquals(files.version(), read(files.data(), "global/pg_control")),
                files -> {
                    for (String name : DATA) {
                        assertEquals("new", read(files.data(), name.replace("PG_old_1", "PG_new_2")), name);
                        assertFalse(Files.isSymbolicLink(files.data().resolve(name)), name);
                    }
                    assertEquals(
                            tablespace(files),
                            Files.readSymbolicLink(files.data().resolve("pg_tblspc/16385")));
                    assertFalse(Files.exists(tablespace(files).resolve("PG_old_1")));
                    assertServer("old", files.folder("old-1"));
                    assertEquals("old", read(files.folder("old-1"), "PG_VERSION"));
                    assertFalse(files.isCopied());
                });
    }

    @Test
    void when_pg_rewind_changes_nothing_then_the_files_return() throws Exception {
        stopEverywhere(OfflinePlan.rewind("rewound-1", "host=a port=1"), Rewound.UNCHANGED, files -> {
            // If the process was stopped while pg_rewind could have run, the files are not trusted.
            final String label = read(files.data(), "base/1/1259");
            assertServer(label, files.data());
            assertTrue(label.equals("old") || label.equals("empty"));
        });
    }

    @Test
    void when_pg_rewind_is_canceled_then_the_files_return_and_it_does_not_count_as_a_failure() throws Exception {
        final ServerFiles files = server(0);
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(files);
        new Offline(files, new FileChanges(), new Programs(Rewound.CANCELED, false)).run();
        assertServer("old", files.data());
        assertOwnFiles(files);
        assertEquals(List.of(), files.names(Kind.REWOUND));
    }

    /** pg_rewind 15 expects the current timeline in the last checkpoint, which the server may not have written yet. */
    @Test
    void when_the_last_checkpoint_has_an_old_timeline_then_pg_rewind_15_sees_the_current_one() throws Exception {
        final ServerFiles files = server(0);
        final byte[] control = new byte[8192];
        final ByteBuffer fields = ByteBuffer.wrap(control).order(ByteOrder.nativeOrder());
        fields.putInt(48, 3).putInt(144, 4);
        Files.write(files.data().resolve("global/pg_control"), control);
        Files.writeString(files.data().resolve("PG_VERSION"), "15\n");
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(files);
        final AtomicInteger seen = new AtomicInteger();
        final InstalledPrograms programs = new InstalledPrograms(Path.of("")) {
            @Override
            public void create(Path data, Path wal) {
                throw new AssertionError("the files can be used");
            }

            @Override
            public boolean prepareRewind(Path data, String primary) {
                return true;
            }

            @Override
            public Rewound rewind(Path data, String primary) throws IOException {
                seen.set(ByteBuffer.wrap(Files.readAllBytes(data.resolve("global/pg_control")))
                        .order(ByteOrder.nativeOrder())
                        .getInt(48));
                return Rewound.UNCHANGED;
            }
        };
        new Offline(files, new FileChanges(), programs).run();
        assertEquals(4, seen.get());
        assertArrayEquals(
                control,
                Files.readAllBytes(files.data().resolve("global/pg_control")),
                "PostgreSQL needs the old timeline");
    }

    @Test
    void when_pg_rewind_succeeds_then_the_rewound_files_return() throws Exception {
        final ServerFiles files = server(0);
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(files);
        new Offline(files, new FileChanges(), new Programs(Rewound.DONE, false)).run();
        assertEquals("rewound", read(files.data(), "base/1/1259"));
        assertEquals(List.of("rewound-1"), files.names(Kind.REWOUND));
        assertOwnFiles(files);
    }

    @Test
    void when_the_primary_is_not_ready_then_the_server_starts_unchanged() throws Exception {
        final ServerFiles files = server(0);
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(files);
        final Programs programs = new Programs(Rewound.DONE, false);
        programs.ready = false;
        new Offline(files, new FileChanges(), programs).run();
        assertServer("old", files.data());
        assertOwnFiles(files);
    }

    @Test
    void when_pg_rewind_is_killed_or_fails_then_the_server_starts_without_data() throws Exception {
        final ServerFiles killed = server(0);
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(killed);
        final Offline offline = new Offline(killed, new FileChanges(), new Programs(Rewound.DONE, true));
        assertThrows(Killed.class, offline::run);
        offline.run();
        assertServer("empty", killed.data());

        final ServerFiles failed = server(1);
        OfflinePlan.rewind("rewound-1", "host=a port=1").write(failed);
        new Offline(failed, new FileChanges(), new Programs(Rewound.INCOMPLETE, false)).run();
        assertServer("empty", failed.data());
    }

    @Test
    void when_the_server_was_written_to_after_the_check_then_only_an_administrator_deletes_its_files()
            throws Exception {
        final ServerFiles files = server(0);
        createServer(files.folder("new-1"), files.walFolder("new-1"), "new");
        Files.writeString(files.data().resolve("global/pg_control"), control(SHUT_DOWN) + "old");
        OfflinePlan.copy("old-1-3-1000028", "new-1").write(files);
        new Offline(files, new FileChanges(), new Programs(Rewound.DONE, false)).run();
        assertServer("new", files.data());
        assertServer("old", files.folder("old-1"));
    }

    @Test
    void when_folders_are_deleted_then_others_stay() throws Exception {
        final ServerFiles files = server(0);
        final WalEnd end = new WalEnd(3, 0x1000028);
        for (String name : List.of("old-1-3-1000028", "old-1")) {
            createServer(files.folder(name), files.walFolder(name), "old");
        }
        assertEquals("old-2-3-1000028", files.unused(Kind.OLD, end));
        files.delete(Kind.OLD, end::equals);
        try (Stream<Path> left = Files.list(files.walFolders())) {
            assertEquals(
                    List.of("old-1"),
                    left.map(path -> path.getFileName().toString()).toList());
        }
        assertEquals(List.of("old-1"), files.names(Kind.OLD));
        assertFalse(Files.exists(Tablespaces.folder(tablespace(files), "old-1-3-1000028")));
        assertEquals("old", read(files.folder("old-1"), "pg_tblspc/16385/PG_old_1/5/16400"));
        assertServer("old", files.data());
    }
}
