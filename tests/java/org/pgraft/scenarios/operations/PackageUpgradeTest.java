package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.Tool;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.utility.MountableFile;

/** Upgrades the Debian packages to an invented next version, as docs/how-to/upgrade.md describes it. */
@Tag("cluster")
@Tag("long")
final class PackageUpgradeTest extends PackageFixture {
    private static final String OLD = "/srv/old.deb";
    private static final String NEW = "/srv/new.deb";
    private static final String EXTENSION = "SELECT extversion FROM pg_extension WHERE extname = 'pgraft'";
    private static final String READY_STANDBYS =
            "SELECT count(*) FROM pgraft.failover_status WHERE state = 'streaming' AND synchronous";

    private List<GenericContainer<?>> machines;
    private GenericContainer<?> first;

    /** The address of a pooler that keeps the old packages. */
    private String pooler;

    @BeforeEach
    void start() throws Exception {
        Network network = network();
        createMachines(network);
        GenericContainer<?> machine = machine(network, "pooler");
        root(machine, "umask 077 && echo " + root(machines.get(1), "cat /root/token") + " >/root/token");
        connectApplication(first, machine, "--listen '*'");
        execute(first, "postgres", "psql", "-Xd", "app", "-c", "CREATE EXTENSION pgraft");
        pooler = address(machine, network);
    }

    @Test
    void when_pgraft_is_upgraded_and_goes_back_and_is_upgraded_again_then_clients_get_no_error() throws Exception {
        TableLoad clients = TableLoad.through(() -> connect(pooler), 2, 20, load -> {
            install(NEW, machines.subList(0, 1));
            assertVersions("1.0", "1.1", "1.0", "1.0");
            assertTrue(root(first, "pgraft status").contains("pgraft 1.0 runs on n2, n3"));
            assertTrue(failure("pgraft confirm-version --yes").contains("the members run different versions"));
            load.awaitMore(20);

            assertTrue(install(NEW, machines.subList(1, 3)).contains("run pgraft confirm-version"));
            assertTrue(failure("pgraft doctor").contains("the upgrade to pgraft 1.1 is not confirmed"));
            root(first, "pgraft config set work_mem=5MB");
            load.awaitMore(20);

            install(OLD, machines);
            assertVersions("1.0", "1.0", "1.0", "1.0");
            load.awaitMore(20);

            install(NEW, machines);
            root(first, "pgraft confirm-version --dry-run");
            assertVersions("1.0", "1.1", "1.1", "1.1");
            confirmOnStandby();
            root(first, "pgraft switchover");
            load.awaitMore(20);
        });
        assertEquals(List.of(), clients.errors());
        clients.assertKept();
        System.out.printf(
                "%d commits; longest pause: %.1f s%n",
                clients.count(), clients.longestGap().seconds());
        Await.until("there are no problems", () -> root(first, "pgraft doctor").contains("no problems found"));

        assertNoWayBack(standby());
    }

    @Test
    void when_primaries_of_both_versions_crash_or_freeze_during_the_upgrade_then_no_commit_is_lost() throws Exception {
        TableLoad clients = TableLoad.through(() -> connect(pooler), 2, 20, load -> {
            install(NEW, machines.subList(0, 1));
            assertVersions("1.0", "1.1", "1.0", "1.0");
            crashAsPrimary(first, load);
            freezeAsPrimary(machines.get(2), load);

            install(NEW, machines.subList(1, 2));
            assertVersions("1.0", "1.1", "1.1", "1.0");
            freezeAsPrimary(first, load);
            crashAsPrimary(machines.get(2), load);

            install(NEW, machines.subList(2, 3));
            confirmOnStandby();
            load.awaitMore(20);
        });
        clients.assertKept();
    }

    private void crashAsPrimary(GenericContainer<?> machine, TableLoad load) throws Exception {
        makePrimary(machine);
        docker("kill", machine);
        load.awaitMore(20);
        docker("start", machine);
        root(machine, "pg_ctlcluster 17 main start");
        awaitStandbys(machine);
    }

    private void freezeAsPrimary(GenericContainer<?> machine, TableLoad load) throws Exception {
        makePrimary(machine);
        docker("pause", machine);
        try {
            load.awaitMore(20);
        } finally {
            docker("unpause", machine);
        }
        awaitStandbys(machine);
    }

    /** Returns when each standby can take over from this machine. */
    private static void makePrimary(GenericContainer<?> machine) throws Exception {
        Await.until("the machine has the primary", () -> {
            if (sql(machine, "SELECT pg_is_in_recovery()").equals("t")) {
                root(machine, "pgraft switchover $(uname -n)");
                return false;
            }
            return sql(machine, READY_STANDBYS).equals("2");
        });
    }

    private static void docker(String command, GenericContainer<?> machine) {
        Command.run(List.of("docker", command, machine.getContainerId())).orFail("docker " + command);
    }

    private void createMachines(Network network) throws Exception {
        String build = Path.of("tests/newer/package").toAbsolutePath().toString();
        List<String> lines =
                Command.run(List.of(build), 1200).orFail(build).text().lines().toList();
        Path next = Path.of(lines.getLast());
        machines = List.of(machine(network, "n1"), machine(network, "n2"), machine(network, "n3"));
        first = machines.get(0);
        for (GenericContainer<?> machine : machines) {
            machine.copyFileToContainer(MountableFile.forHostPath(debianPackage("postgresql-17-pgraft")), OLD);
            machine.copyFileToContainer(MountableFile.forHostPath(next), NEW);
        }
        setUp(machines);
    }

    /** Returns the output of the restart. */
    private String install(String file, List<GenericContainer<?>> where) throws Exception {
        for (GenericContainer<?> machine : where) {
            root(machine, "dpkg -i " + file);
        }
        return root(first, "pgraft restart --pending");
    }

    private void confirmOnStandby() throws Exception {
        GenericContainer<?> standby = standby();
        String result = root(standby, "pgraft confirm-version --yes --json");
        assertEquals("[\"app\",\"postgres\"]", Tool.jq(".updated", result));
        assertVersions("1.1", "1.1", "1.1", "1.1");
        Await.value("the extension is updated", () -> sql(standby, EXTENSION), "1.1"::equals);
        assertEquals("3", sql(standby, "SELECT count(name_length) FROM pgraft.member_details"), "the new column");
        assertEquals("t", sql(standby, "SELECT pgraft_kv_compact(0)"), "the new log entry");
        assertEquals("[]", Tool.jq(".updated", root(first, "pgraft confirm-version --json")));
    }

    private void assertNoWayBack(GenericContainer<?> machine) throws Exception {
        root(machine, "dpkg -i " + OLD + " && pg_ctlcluster 17 main restart");
        Await.value(
                "the member says why it stops",
                () -> root(machine, "pgraft doctor 2>&1 || true"),
                text -> text.contains("needs pgraft 1.1, but this is pgraft 1.0"));
        assertFalse(root(machine, "cat /var/log/postgresql/*.log").contains("corrupted"));
        root(machine, "dpkg -i " + NEW + " && pg_ctlcluster 17 main restart");
        awaitStandbys(machine);
    }

    private void assertVersions(String... clusterAndMembers) throws Exception {
        Await.value(
                "the status shows the versions",
                () -> Tool.jq(".cluster_version, .members[].version", root(first, "pgraft status --json")),
                String.join("\n", clusterAndMembers)::equals);
    }

    private GenericContainer<?> standby() throws Exception {
        return sql(first, "SELECT pg_is_in_recovery()").equals("t") ? first : machines.get(1);
    }

    private String failure(String command) throws Exception {
        return root(first, "! " + command + " 2>&1");
    }

    private static Session connect(String host) throws SQLException {
        return new Session(DriverManager.getConnection(
                "jdbc:postgresql://" + host + ":6432/app?socketTimeout=120", "app", "change-me"));
    }
}
