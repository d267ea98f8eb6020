package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * A failover leaves no gap in the WAL archive. Each server has its own directory, and together they are the archive.
 * The commands of the documentation restore a cluster from an archive.
 */
final class ArchiveTest extends ClusterTest {
    /** Archiving fails while this file exists. */
    private static final String FAILURE = "archive-fails";

    private static final String HISTORY = ".history";
    private static final String RESTORE_COMMAND = "cp ../archive/%f %p";

    /**
     * These tests write hundreds of megabytes to the disk that all members share, which can delay the renewal of the
     * lease. pgraft.fence_wait is raised by the same factor as the election timeout of the scenarios.
     */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of(
            "pgraft.fence_wait",
            "15s",
            "archive_mode",
            "on",
            "archive_command",
            "test ! -e ../" + FAILURE + " && mkdir -p ../archive && cp %p ../archive/%f",
            "restore_command",
            RESTORE_COMMAND));

    /** Names of the archived files. */
    private static Set<String> archive(FailoverCluster cluster) {
        Set<String> names = new TreeSet<>();
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sh", "-c", "ls " + node.host().directory() + "/archive 2>/dev/null")
                    .text()
                    .lines()
                    .forEach(names::add);
        }
        return names;
    }

    /** Completes some WAL files, and returns their names. */
    private static List<String> completeFiles(FailoverCluster cluster, int count) throws Exception {
        List<String> names = new ArrayList<>();
        try (Session session = cluster.awaitSession()) {
            for (int i = 0; i < count; i++) {
                session.run("SELECT pg_logical_emit_message(true, 'test', 'a record')");
                names.add(session.text("SELECT pg_walfile_name(pg_switch_wal())"));
            }
        }
        return names;
    }

    private static void awaitArchived(FailoverCluster cluster, List<String> names) throws InterruptedException {
        Await.value(
                "the WAL is archived",
                () -> {
                    List<String> missing = new ArrayList<>(names);
                    missing.removeAll(archive(cluster));
                    return missing;
                },
                List::isEmpty);
    }

    @Test
    @Tag("ci")
    void when_a_primary_fails_before_it_has_archived_its_wal_then_the_next_one_archives_it(FailoverCluster cluster)
            throws Exception {
        TestNode failed = cluster.primary();
        awaitArchived(cluster, completeFiles(cluster, 1));
        String failure = failed.host().directory() + "/" + FAILURE;
        failed.host().run("touch", failure).orFail("touch");
        List<String> names = completeFiles(cluster, 5);
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            // a standby then deletes the WAL that it does not need
            standby.rows("CHECKPOINT");
        }

        cluster.kill(failed);
        awaitArchived(cluster, names);
        failed.host().run("rm", failure).orFail("rm");
    }

    @Test
    void when_archiving_fails_then_status_and_alarms_report_it_until_it_works_again(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        String failure = primary.host().directory() + "/" + FAILURE;
        primary.host().run("touch", failure).orFail("touch");
        completeFiles(cluster, 1);
        Await.until("it is reported", () -> primary.truth("""
            SELECT (SELECT state = 'running' AND hint LIKE '%archive_command%'
                      FROM pgraft.failover_status WHERE role = 'primary')
               AND EXISTS (SELECT FROM pgraft.alarm_list WHERE alarm = 'ARCHIVE')\
            """));

        primary.host().run("rm", failure).orFail("rm");
        // the archiver waits for a minute, or for the next file
        completeFiles(cluster, 1);
        Await.until(
                "it is no longer reported",
                () -> primary.truth("SELECT hint IS NULL FROM pgraft.failover_status WHERE role = 'primary'"));
    }

    /**
     * For example, a restored copy of the database has used the same archive. Many commands refuse to replace its
     * files.
     */
    @Test
    void when_the_archive_has_later_timelines_then_a_new_primary_does_not_use_them(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        int timeline = Integer.parseInt(primary.text("SELECT max(epoch) FROM pgraft.failover_history"));
        int last = timeline + 3;
        String isLater = "SELECT max(epoch) > ? FROM pgraft.failover_history";
        for (TestNode node : cluster.nodes()) {
            String folder = node.host().directory() + "/archive";
            node.host().run("mkdir", "-p", folder).orFail("mkdir");
            for (int other = timeline + 1; other <= last; other++) {
                String file = String.format("%s/%08X%s", folder, other, HISTORY);
                node.host()
                        .run("sh", "-c", "printf '1 0/3000000 before a time\\n' >" + file)
                        .orFail("printf");
            }
            node.rows("SELECT pg_reload_conf()");
            // after an unexpected election, there is nothing to report any more
            Await.until(
                    node + " has seen them",
                    () -> node.log().contains("the WAL archive has timeline " + last) || node.truth(isLater, last));
        }

        cluster.kill(primary);
        TestNode next = cluster.primary();
        assertTrue(next.truth(isLater, last), "the timeline of the new primary");
        if (next.truth(
                "SELECT count(*) = 0 FROM pgraft.failover_history WHERE epoch BETWEEN ? AND ?", timeline + 1, last)) {
            awaitArchived(cluster, completeFiles(cluster, 1));
            assertEquals(
                    last - timeline,
                    next.host()
                            .run(
                                    "sh",
                                    "-c",
                                    "grep -l 'before a time' \"$1\"/*" + HISTORY,
                                    "sh",
                                    next.host().directory() + "/archive")
                            .text()
                            .lines()
                            .count(),
                    "files that were not archived again");
        }
    }

    @Test
    void when_a_server_stops_its_engine_while_restore_command_hangs_then_the_command_ends(FailoverCluster cluster)
            throws Exception {
        TestNode standby = cluster.standbys().get(0);
        long worker = standby.worker();
        String[] search = {"pgrep", "--pgroup", Long.toString(worker), "-xf", "sleep 200"};
        standby.set("restore_command", "until sleep 200; do true; done");
        standby.reload();
        Await.until("the command runs", () -> standby.host().run(search).status() == 0);

        standby.signal(worker, "TERM");

        Await.until("another worker runs", () -> standby.worker() != worker);
        Await.until("the command has ended", () -> standby.host().run(search).status() == 1);
        standby.set("restore_command", RESTORE_COMMAND);
        standby.reload();
    }

    @Test
    void when_servers_fail_and_switch_over_then_the_archive_has_all_files_and_timelines(FailoverCluster cluster)
            throws Exception {
        List<String> names = new ArrayList<>(completeFiles(cluster, 2));
        TestNode first = cluster.primary();
        cluster.kill(first);
        TestNode second = cluster.primary();
        cluster.kill(second);
        cluster.start(first);
        cluster.start(second);
        cluster.awaitStreaming();
        names.addAll(completeFiles(cluster, 2));
        TestNode third = cluster.primary();
        third.rows("SELECT pgraft_switchover()");
        Await.until("another server is the primary", () -> cluster.primary() != third);
        names.addAll(completeFiles(cluster, 2));
        awaitArchived(cluster, names);

        int timeline = Integer.parseInt(names.getLast().substring(0, 8), 16);
        List<String> histories = IntStream.rangeClosed(2, timeline)
                .mapToObj(number -> String.format("%08X", number) + HISTORY)
                .toList();
        awaitArchived(cluster, histories);
        assertEquals(
                List.of(),
                archive(cluster).stream()
                        .filter(name -> name.endsWith(".partial"))
                        .toList(),
                "incomplete files");
    }
}
