package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.pgraft.harness.Machines.pgraft;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Disks;

/** Base class of the tests with a WAL archive and base backups. They are on the machine of the first primary. */
abstract class BackupFixture extends ClusterTest {
    FailoverCluster cluster;
    String archive;
    String backups;

    private TestNode storage;

    /** Starts three servers with a table of orders. */
    void start() throws Exception {
        start(Map.of());
    }

    void start(Map<String, String> settings) throws Exception {
        cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, settings);
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.set("archive_mode", "on");
            node.set("unix_socket_directories", node.host().directory());
        }
        Disks.mapTablespaces(cluster);
        cluster.form();
        startArchive();
    }

    void startArchive() throws Exception {
        storage = cluster.primary();
        archive = storage.host().directory() + "/archive";
        backups = storage.host().directory() + "/backups";
        shell("mkdir " + archive + " " + backups);
        configure(archiveCommand(), restoreCommand(), "pgraft.log_level=info");
        sql("CREATE TABLE orders AS SELECT 'tent' AS item");
    }

    /** It refuses to change a file, so a timeline that is used twice stops the archive. */
    String archiveCommand() {
        return "archive_command=f=" + archive
                + "/%f; case $f in *.history) ;; *) [ ! -e $f ] || exec cmp %p $f;; esac; cp %p $f.new && mv $f.new $f";
    }

    String restoreCommand() {
        return "restore_command=cp " + archive + "/%f %p";
    }

    void configure(String... settings) throws InterruptedException {
        Tool.through(cluster.primary())
                .text(Stream.concat(Stream.of("config", "set"), Stream.of(settings))
                        .toArray(String[]::new));
    }

    String shell(String script) {
        return storage.host().run("sh", "-ec", script).orFail(script).text().strip();
    }

    void sql(String... statements) throws Exception {
        try (Session session = cluster.primary().connect()) {
            for (String statement : statements) {
                session.run(statement);
            }
        }
    }

    void backUp(String name, String... options) throws Exception {
        final NodeHost host = cluster.primary().host();
        host.run(
                        "sh",
                        "-c",
                        "%s/pg_basebackup -h %s -p %d -U postgres -N -c fast -D %s/%s %s"
                                .formatted(
                                        host.binaries(),
                                        host.address(),
                                        host.serverPort(),
                                        backups,
                                        name,
                                        String.join(" ", options)))
                .orFail("pg_basebackup");
    }

    /** Returns the option for a restore to the time after this order. */
    String order(String item) throws Exception {
        sql("INSERT INTO orders VALUES ('" + item + "')");
        return "--time=" + Instant.now();
    }

    /** Returns the name of the WAL file with this order. */
    String archiveOrder(String item) throws Exception {
        order(item);
        final String file = cluster.primary().text("SELECT pg_walfile_name(pg_switch_wal())");
        Await.until(
                "the file is archived",
                () -> cluster.primary().truth("SELECT last_archived_wal >= ? FROM pg_stat_archiver", file));
        return file;
    }

    void loseAllMachines(String restoreCommand) throws Exception {
        cluster.kill(cluster.primary());
        init();
        configure(restoreCommand);
    }

    void awaitFinding(String pattern) throws InterruptedException {
        Await.value(
                "doctor reports " + pattern,
                () -> cluster.primary()
                        .text("SELECT coalesce(max(problem), '') FROM pgraft_doctor() WHERE problem ~ 'base backup'"),
                problem -> problem.matches(pattern));
    }

    String restore(String... options) throws InterruptedException {
        return tryRestore(cluster.primary(), options).orFail("pgraft restore").text();
    }

    Output tryRestore(TestNode node, String... options) {
        final List<String> arguments = new ArrayList<>(List.of("restore", "--yes", "--accept-data-loss"));
        arguments.addAll(List.of(options));
        if (arguments.stream().noneMatch(option -> option.startsWith("--backup"))) {
            arguments.add("--backup=" + backups);
        }
        return Tool.through(node).run(arguments.toArray(String[]::new));
    }

    /** Creates a cluster of one server. The other methods then use this one. */
    Machines init() throws Exception {
        final Machines machines = new Machines();
        closeAfterTest(machines.cluster());
        final TestNode first = machines.add();
        first.set("archive_mode", "on");
        first.set("wal_level", "logical");
        first.reload();
        pgraft(first, "init", "--yes");
        cluster = machines.database();
        return machines;
    }

    String join(TestNode node, TestNode member) {
        return pgraft(node, Machines.join(node, member, Machines.token(pgraft(member, "token"))));
    }

    void assertRefused(String reason, String... options) throws InterruptedException {
        final Output output = tryRestore(cluster.primary(), options);
        assertNotEquals(0, output.status(), output::text);
        assertContains(output.text(), reason);
    }

    /** Also makes it archive the WAL. Returns the setting restore_command. */
    String backUpWithPgBackRest() throws Exception {
        assumeFalse(shell("command -v pgbackrest || true").isEmpty(), "pgBackRest is not installed");
        final TestNode primary = cluster.primary();
        primary.write(backups + "/conf", """
                [global]
                repo1-path=%1$s/repository
                lock-path=%1$s
                log-level-file=off
                start-fast=y
                compress-type=lz4
                [orders]
                pg1-user=postgres
                pg1-port=%2$d
                pg1-socket-path=%3$s
                """.formatted(
                        backups, primary.host().serverPort(), primary.text("SHOW unix_socket_directories")));
        final String program = "pgbackrest --config=" + backups + "/conf --stanza=orders --pg1-path=$PWD ";
        final Output created =
                storage.host().run("sh", "-ec", "cd " + primary.data() + "; " + program + "stanza-create");
        assumeFalse(created.text().contains("VersionNotSupportedError"), "pgBackRest is too old for this PostgreSQL");
        created.orFail("stanza-create");
        final String command = "restore_command=" + program + "archive-get %f %p";
        configure("archive_command=" + program + "archive-push %p", command, "pgraft.base_backup=pgbackrest");
        shell("cd " + primary.data() + "; " + program + "backup");
        return command;
    }

    /** All servers stream, and have these items. */
    void assertOrders(String items) throws Exception {
        assertEquals(items, cluster.primary().text("SELECT string_agg(item, ' ' ORDER BY item) FROM orders"));
        cluster.assertSameData();
    }

    void createTablespace(String name) throws Exception {
        cluster.nodes().forEach(node -> shell("mkdir -p " + Disks.of(node) + "/" + name));
        sql("CREATE TABLESPACE " + name + " LOCATION '" + Disks.of(cluster.primary()) + "/" + name + "'");
    }

    /** How often the servers have begun to fill themselves from a backup, minus how often they gave up. */
    long filled() {
        return cluster.nodes().stream()
                .mapToLong(node ->
                        node.logged("instead of copying the primary") - node.logged("the base backup cannot be used"))
                .sum();
    }
}
