package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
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

    private List<GenericContainer<?>> machines;
    private GenericContainer<?> first;

    @Test
    void when_pgraft_is_upgraded_and_goes_back_and_is_upgraded_again_then_clients_get_no_error() throws Exception {
        Network network = network();
        createMachines(network);
        // This machine keeps the old packages.
        GenericContainer<?> pooler = machine(network, "pooler");
        root(pooler, "umask 077 && echo " + root(machines.get(1), "cat /root/token") + " >/root/token");
        connectApplication(first, pooler, "--listen '*'");
        execute(first, "postgres", "psql", "-Xd", "app", "-c", "CREATE EXTENSION pgraft");

        TableLoad clients = TableLoad.through(() -> connect(address(pooler, network)), 2, 20, load -> {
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

    private void createMachines(Network network) throws Exception {
        String build = Path.of("tests/newer/package").toAbsolutePath().toString();
        List<String> lines =
                Command.run(List.of(build), 1200).orFail(build).text().lines().toList();
        Path next = Path.of(lines.get(lines.size() - 1));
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
