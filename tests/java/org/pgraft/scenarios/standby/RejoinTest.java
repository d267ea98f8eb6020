package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnusualDefaults;
import org.pgraft.harness.WaitingCommit;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Folders;

/** A server whose data does not match the primary's repairs itself and becomes a standby. */
final class RejoinTest extends ClusterTest {
    private static final String COPIED = "this server is a new copy of the primary";

    /**
     * Long enough for a commit that no standby receives, before the standbys no longer count. pg_rewind needs full
     * pages in the WAL.
     */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(UnusualDefaults.with(
            Map.of("pgraft.standby_timeout", "5s", "full_page_writes", "off", "max_prepared_transactions", "2")));

    private static void createItems(FailoverCluster cluster) throws Exception {
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE TABLE item AS SELECT generate_series(1, 1000) number");
        }
        cluster.awaitReplay();
    }

    /** Kills the primary while it has a commit that no standby has. Returns it when there is another primary. */
    private static TestNode killWithOwnCommit(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        PausedReceivers receivers = PausedReceivers.of(cluster);
        WaitingCommit.begin(primary, "INSERT INTO item VALUES (-1)");
        cluster.kill(primary);
        receivers.end();
        cluster.primary();
        return primary;
    }

    /**
     * Creates a role that needs a password, with the rights that the documentation of pgraft.replication_options lists.
     */
    private static void createReplicator(FailoverCluster cluster) throws Exception {
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run(
                            "sed",
                            "-i",
                            "1i host all,replication replicator all scram-sha-256",
                            node.data() + "/pg_hba.conf")
                    .orFail("sed");
            node.reload();
        }
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE ROLE replicator LOGIN REPLICATION PASSWORD 'secret' IN ROLE pg_read_all_stats,"
                    + " pg_checkpoint");
            session.run("""
                GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
                  pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) TO replicator\
                """);
        }
    }

    /** Starts a server that connects to the primary as this role, with a password from a file. */
    private static void startAsReplicator(FailoverCluster cluster, TestNode node) throws Exception {
        String passwords = node.host().directory() + "/passwords";
        node.write(passwords, "*:*:*:replicator:secret\n");
        // libpq ignores a file that others can read
        node.host().run("chmod", "600", passwords).orFail("chmod");
        node.unset("pgraft.credentials_dir");
        node.set("pgraft.replication_options", "user=replicator sslmode=disable passfile=" + passwords);
        cluster.start(node);
    }

    private static void assertStreamsAsReplicator(FailoverCluster cluster, TestNode standby) throws Exception {
        assertEquals(
                "replicator",
                cluster.primary()
                        .text(
                                "SELECT usename FROM pg_stat_replication WHERE application_name = ?",
                                "pgraft_" + standby.name()));
        // without the option, it would be "prefer"
        assertEquals(
                "disable",
                standby.text("SELECT substring(conninfo FROM 'sslmode=([a-z]+)') FROM pg_stat_wal_receiver"));
    }

    /** PostgreSQL refuses this while another session uses the database. */
    private static void renameDatabase(TestNode primary, String from, String to) throws InterruptedException {
        Await.until("database " + from + " is renamed", () -> {
            try (Session session = primary.connectTo("template1")) {
                session.run("ALTER DATABASE \"" + from + "\" RENAME TO \"" + to + "\"");
                return true;
            }
        });
    }

    private static void assertRejoined(FailoverCluster cluster) throws Exception {
        cluster.assertSameData();
        try (Session session = cluster.awaitSession()) {
            assertEquals("1000", session.text("SELECT count(*) FROM item"));
        }
    }

    @Test
    @Tag("ci")
    void when_a_killed_primary_has_own_commits_then_it_is_rewound_or_copied(FailoverCluster cluster) throws Exception {
        createItems(cluster);
        createReplicator(cluster);
        TestNode rewound = killWithOwnCommit(cluster);
        long rewinds = rewound.logged("servers diverged at WAL location");
        startAsReplicator(cluster, rewound);
        assertEquals(
                0,
                Await.value(
                        "the old primary can be read",
                        () -> rewound.number("SELECT count(*) FROM item WHERE number = -1"),
                        found -> true),
                "it does not show its own commit");
        assertRejoined(cluster);
        assertEquals(rewinds + 1, rewound.logged("servers diverged at WAL location"), "runs of pg_rewind");
        assertStreamsAsReplicator(cluster, rewound);
        Await.until("the remains are deleted", () -> Folders.of(rewound).isEmpty());

        TestNode copied = killWithOwnCommit(cluster);
        // as after three failures of pg_rewind
        Folders.create(copied, "rewound-1", "rewound-2", "rewound-3");
        startAsReplicator(cluster, copied);
        assertRejoined(cluster);
        assertStreamsAsReplicator(cluster, copied);
        Await.until(
                "no acknowledged commit is in the old files, so they are deleted",
                () -> Folders.of(copied).isEmpty());
    }

    /** Without the database {@code postgres}, and with messages in another language. */
    @Test
    void when_the_primary_cannot_read_a_file_then_the_reason_is_shown_and_nothing_is_changed(FailoverCluster cluster)
            throws Exception {
        createItems(cluster);
        cluster.primary().rows("ALTER ROLE ALL SET lc_messages = 'C.UTF-8'");
        cluster.awaitReplay();
        TestNode old = killWithOwnCommit(cluster);
        TestNode primary = cluster.primary();
        String file = primary.data() + "/postgresql.conf.bak";
        primary.write(file, "");
        primary.host().run("chmod", "000", file).orFail("chmod");
        long rewinds = old.logged("servers diverged at WAL location");
        renameDatabase(primary, "postgres", "it's");
        Callable<String> state = () -> {
            try (Session session = primary.connectTo("it's")) {
                return session.text(
                        "SELECT concat_ws(': ', state, detail) FROM pgraft.failover_status WHERE name = ?", old.name());
            }
        };
        cluster.start(old);
        Await.value(
                "the state names the file",
                state,
                found -> found.startsWith("failed: ") && found.contains("postgresql.conf.bak"));
        assertEquals(List.of(), Folders.of(old));
        primary.host().run("rm", "-f", file).orFail("rm");
        Await.value("it streams", state, "streaming"::equals);
        assertEquals(rewinds + 1, old.logged("servers diverged at WAL location"), "runs of pg_rewind");
        renameDatabase(primary, "it's", "postgres");
        primary.rows("ALTER ROLE ALL RESET lc_messages");
        assertRejoined(cluster);
    }

    /** An open transaction with many subtransactions can make a standby unreadable after its start. */
    @Test
    void when_the_old_primary_cannot_be_read_yet_then_it_is_rewound(FailoverCluster cluster) throws Exception {
        createItems(cluster);
        TestNode primary = cluster.primary();
        long rewinds = primary.logged("servers diverged at WAL location");
        long copies = primary.logged(COPIED);
        try (Session open = PromotableStandbyTest.openSubtransactions(primary.connect())) {
            open.run("CHECKPOINT");
            killWithOwnCommit(cluster);
        }
        cluster.start(primary);
        assertRejoined(cluster);
        assertEquals(rewinds + 1, primary.logged("servers diverged at WAL location"), "runs of pg_rewind");
        assertEquals(copies, primary.logged(COPIED), "copies of the primary");
    }

    /** pg_rewind copies pg_control, which says that all pages have checksums, but not all pages. */
    @Test
    void when_only_the_new_primary_has_data_checksums_then_the_old_one_copies_it(FailoverCluster cluster)
            throws Exception {
        createItems(cluster);
        assumeTrue(cluster.primary().text("SHOW data_checksums").equals("off"), "initdb of PostgreSQL 18 enables them");
        for (TestNode standby : cluster.standbys()) {
            cluster.stop(standby, "fast");
            standby.host()
                    .run(standby.host().binaries() + "/pg_checksums", "--enable", "--pgdata=" + standby.data())
                    .orFail("pg_checksums");
            cluster.start(standby);
        }
        cluster.awaitStreaming();
        TestNode old = killWithOwnCommit(cluster);
        long copies = old.logged(COPIED);
        cluster.start(old);
        assertRejoined(cluster);
        assertEquals(copies + 1, old.logged(COPIED), "copies of the primary");
    }

    /** The rewind copies the file of the transaction, but recovery begins before the transaction did. */
    @Test
    void when_a_rewound_server_takes_over_then_it_has_the_prepared_transactions(FailoverCluster cluster)
            throws Exception {
        assumeTrue(
                cluster.primary().text("SHOW debug_assertions").equals("off"),
                "an assertion of PostgreSQL itself fails");
        createItems(cluster);
        TestNode old = killWithOwnCommit(cluster);
        try (Session session = cluster.awaitSession()) {
            session.run("BEGIN; INSERT INTO item VALUES (0); PREPARE TRANSACTION 'order'");
            session.run("CHECKPOINT");
        }
        cluster.start(old);
        cluster.awaitRecordedQuorum();
        cluster.makePrimary(old);

        cluster.primary().rows("COMMIT PREPARED 'order'");
        assertEquals(1, cluster.primary().number("SELECT count(*) FROM item WHERE number = 0"));
    }

    /** PostgreSQL completes the first checkpoint of a new primary only after minutes. */
    @Test
    void when_a_new_primary_fails_before_its_first_checkpoint_then_it_is_rewound(FailoverCluster cluster)
            throws Exception {
        createItems(cluster);
        cluster.primary().rows("CREATE TABLE large AS SELECT generate_series(1, 300000) number");
        cluster.awaitReplay();
        TestNode second = cluster.standbys().get(0);
        cluster.makePrimary(second);
        cluster.awaitStreaming();
        long copies = second.logged(COPIED);
        assertTrue(second.truth("""
            SELECT timeline_id < ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int
            FROM pg_control_checkpoint()
            """), "its last checkpoint is older than its promotion");
        assertEquals(second, killWithOwnCommit(cluster));
        cluster.start(second);
        assertRejoined(cluster);
        assertEquals(copies, second.logged(COPIED), "copies of the primary");
    }

    @Test
    void when_a_server_is_killed_while_it_is_rewound_then_it_copies_the_primary(FailoverCluster cluster)
            throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        createItems(cluster);
        TestNode killed = killWithOwnCommit(cluster);
        String withoutData = "creating a server without data";
        long before = killed.logged(withoutData);
        String firstChange = "need to copy";
        long rewinds = killed.logged(firstChange);
        // pg_rewind receives the list of files, but only a part of the 16 MB of a WAL file
        String fromServers =
                "-A INPUT -p tcp --sport " + cluster.primary().host().serverPort();
        killed.host()
                .firewall((fromServers + " -m quota --quota 4000000 -j ACCEPT").split(" "))
                .orFail("iptables");
        killed.host().firewall((fromServers + " -j DROP").split(" ")).orFail("iptables");
        cluster.start(killed);
        Await.until("pg_rewind changes the files", () -> killed.logged(firstChange) > rewinds);
        cluster.kill(killed);
        cluster.cluster().heal();
        cluster.start(killed);
        assertRejoined(cluster);
        assertEquals(before + 1, killed.logged(withoutData), "the half rewound files were not used");
    }

    /** For example because an operator restarts it, or the machine. */
    @Test
    void when_a_server_is_stopped_while_pg_rewind_only_reads_then_it_is_rewound_later(FailoverCluster cluster)
            throws Exception {
        createItems(cluster);
        TestNode stopped = killWithOwnCommit(cluster);
        long copies = stopped.logged(COPIED);
        try (Session session = cluster.connect(60)) {
            // pg_rewind reads the control file with this function, after all checks
            session.run("ALTER FUNCTION pg_catalog.pg_read_binary_file(text) RENAME TO read_now");
            session.run("""
                CREATE FUNCTION pg_catalog.pg_read_binary_file(text) RETURNS bytea LANGUAGE sql
                AS 'SELECT pg_sleep(3600); SELECT read_now($1)'\
                """);
            CompletableFuture.runAsync(stopped::tryStart);
            Await.until(
                    "pg_rewind waits",
                    () -> session.truth("SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"));
            stopped.stop("fast");
            session.run("DROP FUNCTION pg_catalog.pg_read_binary_file(text)");
            session.run("ALTER FUNCTION pg_catalog.read_now(text) RENAME TO pg_read_binary_file");
        }
        cluster.start(stopped);
        assertRejoined(cluster);
        assertEquals(copies, stopped.logged(COPIED), "copies of the primary");
    }

    @Test
    void when_the_wal_for_a_standby_exceeds_the_limit_then_the_standby_copies_the_primary(FailoverCluster cluster)
            throws Exception {
        for (TestNode node : cluster.nodes()) {
            Await.until(
                    node + " has a slot for each other server",
                    () -> node.truth("SELECT count(*) = 2 FROM pg_replication_slots WHERE slot_name ^@ 'pgraft_'"));
        }
        createItems(cluster);
        TestNode primary = cluster.primary();
        TestNode late = cluster.standbys().get(0);
        long copies = late.logged(COPIED);
        cluster.kill(late);
        primary.set("max_slot_wal_keep_size", "16MB");
        primary.reload();
        for (int i = 0; i < 4; i++) {
            primary.rows("SELECT pg_logical_emit_message(false, 'starts', 'a new file'), pg_switch_wal()");
        }
        Standby.awaitReplay(cluster.cluster().others(primary, late).get(0), primary);
        primary.rows("CHECKPOINT");
        cluster.start(late);
        assertRejoined(cluster);
        assertEquals(copies + 1, late.logged(COPIED), "copies of the primary");
        primary.unset("max_slot_wal_keep_size");
        primary.reload();
        Await.until(
                "the default limit applies",
                () -> primary.text("SHOW max_slot_wal_keep_size").equals("10GB"));
    }

    /** Replay can be far behind after a restart, after a full disk, or while it is paused. */
    @Test
    void when_the_primary_has_removed_wal_that_a_standby_has_not_replayed_then_the_standby_uses_its_own(
            FailoverCluster cluster) throws Exception {
        createItems(cluster);
        TestNode primary = cluster.primary();
        TestNode late = cluster.standbys().get(0);
        long copies = late.logged(COPIED);
        cluster.awaitReplay();
        late.rows("SELECT pg_wal_replay_pause()");
        Await.until("replay is paused", () -> "paused".equals(late.text("SELECT pg_get_wal_replay_pause_state()")));
        String first = primary.text("SELECT pg_walfile_name(pg_current_wal_lsn())");
        for (int i = 0; i < 3; i++) {
            primary.rows("SELECT pg_logical_emit_message(false, 'starts', 'a new file'), pg_switch_wal()");
        }
        Await.until("the primary has removed the file", () -> {
            primary.rows("CHECKPOINT");
            return primary.truth("SELECT count(*) = 0 FROM pg_ls_waldir() WHERE name = ?", first);
        });
        String rules = primary.text("SHOW hba_file");
        primary.host()
                .run("sed", "-i", "1i host replication all all reject", rules)
                .orFail("sed");
        primary.reload();
        primary.rows(
                "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = ?",
                "pgraft_" + late.name());
        Await.until(
                "the standby does not count, and cannot connect",
                () -> primary.truth(
                        "SELECT NOT synchronous AND state = 'connecting' FROM pgraft.failover_status WHERE name = ?",
                        late.name()));
        // It decides again ten times per second. It must not start a copy.
        Thread.sleep(2000);
        primary.host().run("sed", "-i", "1d", rules).orFail("sed");
        primary.reload();
        late.rows("SELECT pg_wal_replay_resume()");
        assertRejoined(cluster);
        assertEquals(copies, late.logged(COPIED), "copies of the primary");
    }
}
