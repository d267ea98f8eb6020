package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.rules.ThreeServers;

/** Which files a new copy asks for. It has the first two, and timeline 3 has forked from 2 within the fourth. */
final class CopyWalTest {
    private static final int SIZE = 128;

    @TempDir
    Path root;

    private final ThreeServers servers = new ThreeServers();
    private Path wal;
    private Path archive;

    private static String name(int timeline, int number) {
        return "%08X%016X".formatted(timeline, number);
    }

    private static void write(Path file, int number) throws IOException {
        Files.write(
                file,
                ByteBuffer.allocate(SIZE)
                        .order(ByteOrder.nativeOrder())
                        .putLong(8, (long) number * SIZE)
                        .array());
    }

    @BeforeEach
    void createFiles() throws IOException {
        servers.openElection();
        servers.grant(2);
        wal = Files.createDirectories(root.resolve("data/pg_wal"));
        archive = Files.createDirectories(root.resolve("archive"));
        write(wal.resolve(name(2, 0)), 0);
        write(wal.resolve(name(2, 1)), 1);
        for (int number = 0; number < 5; number++) {
            write(archive.resolve(name(2, number)), number);
            write(archive.resolve(name(3, number)), number);
        }
        install("pg_receivewal", "ls \"${2#*=}\"; exit 1");
        install("psql", "");
    }

    private void install(String program, String script) throws IOException {
        assertTrue(Files.writeString(root.resolve(program), "#!/bin/sh\n" + script)
                .toFile()
                .setExecutable(true));
    }

    /** Returns the error at the end. The primary has removed five files. */
    private String supply() {
        return assertThrows(
                        IOException.class,
                        () -> new CopyWal(new ServerFiles(wal.getParent()), root)
                                .supply(
                                        "host=n2",
                                        "echo %f >> ../requests; cp ../archive/%f %p",
                                        () -> new Rebuild.WalNeed(servers.state, "pgraft_n3", 10, 5 * SIZE)))
                .getMessage();
    }

    @Test
    void when_the_archive_has_two_branches_then_only_the_history_of_the_primary_is_fetched() throws Exception {
        // an old file that PostgreSQL has renamed for later use
        write(wal.resolve(name(2, 2)), 0);

        final String end = supply();

        assertEquals(
                List.of(name(2, 1), name(2, 2), name(3, 3), name(3, 4)), Files.readAllLines(root.resolve("requests")));
        assertEquals(-1, Files.mismatch(archive.resolve(name(2, 2)), wal.resolve(name(2, 2))));
        assertTrue(end.endsWith(name(3, 5) + ".partial"), "the primary is asked for the rest: " + end);
    }

    @Test
    void when_the_archive_delivers_a_truncated_file_then_recovery_does_not_get_it() throws Exception {
        Files.write(archive.resolve(name(2, 2)), new byte[SIZE / 2]);

        assertEquals(
                "the primary has removed WAL file " + name(2, 2) + ", and the file in the archive is corrupted",
                supply());
        assertTrue(Files.notExists(wal.resolve(name(2, 2))));
    }
}
