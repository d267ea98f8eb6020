package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.datadir.ServerFiles.Kind;
import org.pgraft.shared.postgres.WalEnd;

/** A copy begins only if it can succeed. Otherwise the error says what to do. */
final class PrimaryCopyTest {
    @TempDir
    Path root;

    /** Returns the error if the primary reports its version, and the size and location of a tablespace. */
    private String refusal(String version, long size, String location) throws IOException {
        final PrimaryCopy copy = copyOf(version, size, location);
        final String message = assertThrows(IOException.class, () -> copy.take("host=a", 0, percent -> {}))
                .getMessage();
        assertEquals(List.of(), copy.files().names(Kind.NEW));
        return message;
    }

    private PrimaryCopy copyOf(String version, long size, String location) throws IOException {
        final Path data = Files.createDirectories(root.resolve("data"));
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        final Path psql = Files.createDirectories(root.resolve("programs")).resolve("psql");
        Files.writeString(
                psql,
                "#!/bin/sh\ncase \"$*\" in *pg_tablespace*) echo '" + size + "|" + location + "' ;; *) echo " + version
                        + " ;; esac\n");
        assertTrue(psql.toFile().setExecutable(true));
        return new PrimaryCopy(
                new ServerFiles(data), psql.getParent(), TablespaceMapping.parse("/disk1=" + root + "/disk2, /x=/y"));
    }

    @Test
    void when_a_copy_would_not_fit_even_without_the_present_files_then_their_deletion_is_refused() throws Exception {
        final long gigabyte = 1L << 30;
        final PrimaryCopy copy = copyOf("15", root.toFile().getUsableSpace() + 50 * gigabyte, "");
        final Path base = Files.createDirectories(root.resolve("data/base"));
        try (RandomAccessFile table = new RandomAccessFile(base.resolve("1").toFile(), "rw")) {
            table.setLength(gigabyte);
            final String message = assertThrows(IOException.class, () -> copy.checkWithoutFiles("host=a"))
                    .getMessage();
            assertTrue(message.startsWith("in addition to the space of the present files, a copy needs"), message);

            table.setLength(100 * gigabyte);
            copy.checkWithoutFiles("host=a");
        }
    }

    @Test
    void when_a_primary_has_lost_commits_then_they_are_counted_in_its_own_wal() throws Exception {
        final Path program = Files.createDirectories(root.resolve("programs")).resolve("pg_waldump");
        Files.writeString(program, """
            #!/bin/sh
            echo "rmgr: Transaction tx: 7, lsn: $3, desc: COMMIT 2026-01-01"
            echo "rmgr: Transaction tx: 8, lsn: $4, desc: ABORT 2026-01-01"
            echo "rmgr: Transaction tx: 9, lsn: $4, desc: COMMIT_PREPARED 9: 2026-01-01"
            """);
        assertTrue(program.toFile().setExecutable(true));
        final ServerFiles files = new ServerFiles(Files.createDirectories(root.resolve("data")));
        assertEquals(
                2,
                new PrimaryCopy(files, program.getParent(), TablespaceMapping.parse(""))
                        .commits(new WalEnd(3, 0x100000028L), new WalEnd(3, 0x100000100L)));
    }

    @Test
    void when_there_is_too_little_space_for_two_copies_then_the_error_says_how_much_is_needed() throws Exception {
        final String message = refusal("15", 1L << 60, "");
        assertTrue(message.startsWith("the copy needs 1099511627776 MB of free disk space"), message);
        assertTrue(message.endsWith("Nothing was deleted"), message);
    }

    @Test
    void when_the_primary_has_another_version_then_the_error_says_so() throws Exception {
        assertEquals("the primary runs PostgreSQL 16, this server PostgreSQL 15", refusal("16", 1, ""));
    }

    @Test
    void when_the_directory_of_a_tablespace_cannot_be_used_then_the_error_names_it() throws Exception {
        assertTrue(refusal("15", 1, "/disk1/a")
                .startsWith("directory \"" + root + "/disk2/a\" of a tablespace does not exist"));
        Files.createDirectories(root.resolve("disk2/a/PG_15_1"));
        assertTrue(
                refusal("15", 1, "/disk1/a").startsWith("\"" + root + "/disk2/a/PG_15_1\" belongs to another server"));
    }

    @Test
    void when_an_entry_of_the_mapping_matches_then_it_applies_to_whole_names() {
        final TablespaceMapping mapping = TablespaceMapping.parse("/a=/b, /a/c = /d");
        assertEquals(Path.of("/b"), mapping.map(Path.of("/a")));
        assertEquals(Path.of("/b/c"), mapping.map(Path.of("/a/c")));
        assertEquals(Path.of("/ab"), mapping.map(Path.of("/ab")));
    }
}
