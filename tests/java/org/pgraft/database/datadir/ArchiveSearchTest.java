package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.ArchivedWal.Kind;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.shared.postgres.WalEnd;

/** The WAL of the server ends in the middle of file 3 of timeline 2. The archive is a directory with files 1 and 2. */
final class ArchiveSearchTest {
    private static final int SEGMENT = 1024;
    private static final WalEnd END = new WalEnd(2, 3 * SEGMENT + 500);

    private final ThreeServers servers = new ThreeServers();

    @TempDir
    private Path archive;

    @TempDir
    private Path data;

    @BeforeEach
    void writeWal() throws IOException {
        Files.createDirectory(data.resolve("pg_wal"));
        Files.write(data.resolve("pg_wal/" + name(2, 3)), Arrays.copyOf(content(500, 1), SEGMENT));
        archive(2, 1, 2);
    }

    private static byte[] content(int length, int value) {
        final byte[] bytes = new byte[length];
        Arrays.fill(bytes, (byte) value);
        return bytes;
    }

    private static String name(long timeline, long segment) {
        return "%08X%016X".formatted(timeline, segment);
    }

    private void archive(long timeline, int first, int last) throws IOException {
        for (int segment = first; segment <= last; segment++) {
            Files.write(archive.resolve(name(timeline, segment)), content(SEGMENT, 1));
        }
    }

    private void archiveHistory(long timeline, long fork) throws IOException {
        Files.writeString(
                archive.resolve(ArchiveReader.historyName(timeline)),
                "1\t0/10\tnone\n2\t" + WalEnd.lsn(fork) + "\tnone\n");
    }

    private ArchivedWal search(boolean current) {
        final ArchiveReader reader = new ArchiveReader(data, "cp " + archive + "/%f %p");
        return ArchiveSearch.after(END, servers.state, current, reader, Duration.ofMinutes(5));
    }

    private void elect(long fork) {
        servers.openElection();
        servers.report(3, Role.STANDBY, 100, fork);
        servers.grant(3);
        servers.state = servers.state.withOutage(0);
    }

    @Test
    void when_the_archive_is_ahead_then_its_files_are_named_until_the_server_has_them() throws Exception {
        assertEquals(ArchivedWal.NOTHING, search(true));

        archive(2, 3, 13);
        assertEquals(new ArchivedWal(Kind.FILES, 0, name(2, 3), name(2, 13)), search(true));

        // The end of the server stays if the files have no complete record.
        for (int segment = 3; segment <= 13; segment++) {
            Files.write(data.resolve("pg_wal/" + name(2, segment)), content(SEGMENT, 1));
        }
        assertEquals(ArchivedWal.NOTHING, search(true));
    }

    @Test
    void when_the_server_has_missed_a_failover_then_the_later_timeline_counts() throws Exception {
        archiveHistory(3, 3 * SEGMENT + 800);
        archive(3, 3, 4);
        final ArchivedWal later = new ArchivedWal(Kind.FILES, 3, name(3, 3), name(3, 4));

        assertEquals(later, search(false));
        assertEquals(ArchivedWal.NOTHING, search(true), "the leader knows that the cluster has not used it");
        elect(3 * SEGMENT + 800);
        assertEquals(later, search(true));
    }

    @Test
    void when_the_archive_has_only_an_abandoned_branch_then_it_does_not_count() throws Exception {
        elect(END.position());
        archive(2, 3, 9);
        assertEquals(ArchivedWal.NOTHING, search(false), "the old primary has continued");

        archiveHistory(4, 9 * SEGMENT + 1);
        archive(4, 9, 12);
        assertEquals(ArchivedWal.NOTHING, search(false), "and was replaced on its branch");
    }

    @Test
    void when_another_server_has_used_the_same_timeline_then_its_wal_does_not_count() throws Exception {
        Files.write(archive.resolve(name(2, 3)), content(SEGMENT, 2));

        assertEquals(ArchivedWal.NOTHING, search(true));
    }

    @Test
    void when_the_server_cannot_replay_the_later_wal_then_a_restore_is_named() throws Exception {
        archive(2, 9, 20);
        assertEquals(new ArchivedWal(Kind.DETACHED, 2, "", ""), search(true));

        archiveHistory(3, END.position() - 1);
        archive(3, 3, 4);
        elect(END.position() - 1);
        assertEquals(new ArchivedWal(Kind.DETACHED, 3, "", ""), search(false));
    }

    @Test
    void when_a_restored_copy_has_archived_a_timeline_then_it_does_not_hide_the_wal_of_the_cluster() throws Exception {
        archiveHistory(3, SEGMENT + 1);
        archive(3, 1, 2);
        assertEquals(new ArchivedWal(Kind.OTHER_BRANCH, 3, "", ""), search(false));

        archive(2, 3, 6);
        assertEquals(new ArchivedWal(Kind.FILES, 0, name(2, 3), name(2, 6)), search(false));
    }

    @Test
    void when_the_archive_has_deleted_the_files_of_the_server_then_it_can_have_later_ones() throws Exception {
        Files.writeString(archive.resolve(ArchiveReader.historyName(2)), "1\t0/10\tnone\n");
        Files.delete(archive.resolve(name(2, 2)));
        archive(2, 600, 602);

        assertEquals(ArchivedWal.SILENT, search(true));
    }

    @Test
    void when_a_signal_ends_the_command_then_no_other_one_starts() throws Exception {
        final ArchiveReader reader = new ArchiveReader(data, "echo %f >> requests; kill $$");

        assertEquals(ArchivedWal.SILENT, ArchiveSearch.after(END, servers.state, true, reader, Duration.ofMinutes(5)));
        assertEquals(name(2, 3) + "\n", Files.readString(data.resolve("requests")));
    }

    @Test
    void when_the_archive_hangs_or_delivers_nothing_then_it_has_not_answered() {
        assertEquals(
                ArchivedWal.SILENT,
                ArchiveSearch.after(
                        END, servers.state, true, new ArchiveReader(data, "sleep 1000"), Duration.ofMillis(200)));
        assertEquals(
                ArchivedWal.SILENT,
                ArchiveSearch.after(END, servers.state, true, new ArchiveReader(data, "false"), Duration.ofMinutes(5)));
    }
}
