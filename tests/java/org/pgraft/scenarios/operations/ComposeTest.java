package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.ContainerBackend;
import org.pgraft.harness.Output;
import org.pgraft.harness.Owner;

/** Follows docs/how-to/containers.md with the Compose file. */
@Tag("cluster")
final class ComposeTest extends PackageFixture {
    private static final List<String> MEMBERS = List.of("n1", "n2", "n3");
    private static final String SHOP = "host=pooler user=app password=change-me dbname=app port=";
    private static final String ROLE = "SELECT 'standby: ' || pg_is_in_recovery()";

    /** The minimum that the guide names. */
    private static final String MEMORY = "512m";

    private final String project = "pgraft-" + Owner.self();

    @TempDir
    private Path directory;

    private String password = "change-me";

    @BeforeEach
    void requireCompose() {
        Assumptions.assumeTrue(compose("version").status() == 0, "Docker Compose is not installed");
    }

    @Test
    void when_there_is_no_password_then_compose_asks_for_one() {
        password = "";
        assertRefused(compose("config"), "set POSTGRES_PASSWORD");
    }

    @Test
    void when_the_compose_file_is_used_then_applications_reach_the_cluster_through_the_pooler() throws Exception {
        start();
        assertEquals("tent", query(6432, "TABLE orders"));
        String logs = compose("logs").text();
        assertEquals(2, logs.split("first start: running", -1).length, logs);
        assertEquals("", inService("pooler", "ls", "/var/lib/pgraft-certificates"));
        assertEquals("standby: false", query(6432, ROLE));
        assertEquals("standby: false", query(6434, ROLE));
        Await.value("the second port is a standby", () -> query(6433, ROLE), "standby: true"::equals);
        assertTrue(docker("port", idOf("pooler"), "6434").startsWith("127.0.0.1:"));
        // Docker's default is 64 MB.
        inService("n1", "sh", "-c", "fallocate -l 65M /dev/shm/test && rm /dev/shm/test");

        workWithLittleMemory();
        stopWithoutFailure();
        restoreLostVolume();
        upgradePooler();

        compose("stop", "pooler").orFail("stop");
        inService(primary(), "psql", "-Xc", "DROP OWNED BY pgraft_pooler_pooler; DROP ROLE pgraft_pooler_pooler");
    }

    private void start() throws Exception {
        String label = "labels: {\"" + ContainerBackend.OWNER + "\": \"" + Owner.self() + "\"}";
        StringBuilder changes = new StringBuilder("networks: {default: {" + label + "}}\nservices:\n");
        Path scripts = Files.createDirectory(directory.resolve("scripts"));
        Files.writeString(scripts.resolve("1.sql"), "SELECT pg_sleep(10); CREATE TABLE orders AS SELECT 'tent' item;");
        for (String name : MEMBERS) {
            changes.append("""
                      %s:
                        image: "%s"
                        %s
                        volumes: ["%s:/docker-entrypoint-initdb.d:ro"]
                        environment: {POSTGRES_INITDB_WALDIR: /var/lib/postgresql/wal}
                        mem_limit: %s
                        memswap_limit: %5$s
                    """.formatted(name, image, label, scripts, MEMORY));
        }
        changes.append("  pooler-setup: {image: \"%s\", %s}\n".formatted(image, label));
        changes.append("  pooler: {image: \"%s\", %s, volumes: [\"%s:/srv/pooler.deb:ro\"]}\n"
                .formatted(image, label, debianPackage("pgraft-pooler")));
        Files.writeString(directory.resolve("changes.yaml"), changes);

        opened.add(() -> compose("down", "--volumes", "--timeout", "1").orFail("down"));
        compose("up", "--detach").orFail("up");
        for (String service : List.of("n1", "n2", "n3", "pooler")) {
            awaitHealthy(service);
        }
    }

    /** The tables are larger than shared_buffers. The clients use all connections of the pooler. */
    private void workWithLittleMemory() {
        inService("pooler", "pgbench", "--initialize", "--scale=10", SHOP + 6434);
        inService("pooler", "pgbench", "--client=20", "--time=20", SHOP + 6432);
        for (String member : MEMBERS) {
            inService(member, "pgraft", "status");
            String events = "cat /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control 2>&1";
            assertEquals("oom_kill 0", inService(member, "sh", "-c", events + " | grep -w oom_kill"), member);
        }
    }

    /** The shutdown of a machine also ends a server with the status 0. */
    private void stopWithoutFailure() throws Exception {
        String started = inspect("n2", ".State.StartedAt");
        inService("n2", "pg_ctl", "stop", "--no-wait");
        Await.until("Docker starts it again", () -> !started.equals(inspect("n2", ".State.StartedAt")));
        awaitHealthy("n2");
        assertEquals("unless-stopped", inspect("pooler", ".HostConfig.RestartPolicy.Name"));
    }

    /** The new volume gets another locale than the database has. */
    private void restoreLostVolume() throws Exception {
        compose("rm", "--stop", "--force", "n3").orFail("rm");
        docker("volume", "rm", project + "_n3");
        Path changes = directory.resolve("changes.yaml");
        Files.writeString(
                changes, Files.readString(changes).replaceFirst("(?s)(  n3:.*?environment: [{])", "$1LANG: C.UTF-8, "));
        compose("up", "--detach", "n3").orFail("up");

        Matcher call = Await.value(
                "the doctor shows the call",
                () -> Pattern.compile("SELECT pgraft_replace_node[(].*[)]")
                        .matcher(compose("exec", "-T", "n1", "pgraft", "doctor").text()),
                Matcher::find);
        assertEquals("SELECT pgraft_replace_node(3, 3, 'n3', 7001)", call.group());
        assertNotEquals(0, compose("exec", "-T", "n3", "pgraft-health").status());
        assertRefused(compose("exec", "-T", "n1", "pgraft", "token"), "pgraft_replace_node() that pgraft doctor");

        // A new engine can respond late on a busy machine.
        Await.value("it is restored", () -> inService("n1", "psql", "-Atc", call.group()), "t"::equals);
        awaitHealthy("n3");
        assertEquals("t", inService("n3", "psql", "app", "-XAtc", "SELECT item < 'Zebra' FROM orders"));
        assertEquals("/var/lib/postgresql/wal", inService("n3", "readlink", "/var/lib/postgresql/data/pg_wal"));
    }

    /** A session stays connected during an upgrade of the package, which restarts the agent. */
    private void upgradePooler() throws Exception {
        String file = "/etc/pgraft-pooler/state/agent.pid";
        String agent = inService("pooler", "cat", file);
        String install = "\\! dpkg -i /srv/pooler.deb";
        String upgrade = docker("exec", "-u", "root", idOf("pooler"), "psql", SHOP + 6432, "-c", install, "-c", ROLE);
        assertTrue(upgrade.contains("standby: false"), upgrade);
        Await.until("a new agent runs", () -> !inService("pooler", "cat", file).equals(agent));
    }

    private String primary() {
        return inService("n1", "psql", "-XAtc", "SELECT pgraft_primary()");
    }

    private String query(int port, String sql) {
        return inService("n1", "psql", SHOP + port, "-XAtc", sql);
    }

    private void awaitHealthy(String service) throws Exception {
        Await.value(
                service + " is healthy",
                Await.SLOW_DEADLINE,
                () -> inspect(service, "json .State.Health"),
                health -> health.contains("\"Status\":\"healthy"));
    }

    private String inspect(String service, String field) {
        return docker("inspect", "--format", "{{" + field + "}}", idOf(service));
    }

    private String idOf(String service) {
        String label = "--filter=label=com.docker.compose.";
        return docker("ps", "--all", "--quiet", label + "project=" + project, label + "service=" + service);
    }

    /** Runs a command in a container, and returns its output. Throws an error if it fails. */
    private String inService(String service, String... command) {
        return docker(Stream.concat(Stream.of("exec", idOf(service)), Stream.of(command))
                .toArray(String[]::new));
    }

    private static String docker(String... arguments) {
        List<String> command =
                Stream.concat(Stream.of("docker"), Stream.of(arguments)).toList();
        return Command.run(command).orFail(String.join(" ", command)).text().strip();
    }

    /**
     * Runs Docker Compose with the file of the sources and a file of the test. It is a plugin or a program, depending
     * on its version.
     */
    private Output compose(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "sh",
                "-c",
                """
                export PGRAFT_PORT=0 PGRAFT_SESSION_PORT=0 POSTGRES_PASSWORD=%s
                docker compose version >/dev/null 2>&1 && exec docker compose "$@"
                exec docker-compose "$@"
                """.formatted(password),
                "sh",
                "--project-name",
                project,
                "--file",
                Path.of("packaging/container/compose.yaml").toAbsolutePath().toString()));
        if (Files.exists(directory.resolve("changes.yaml"))) {
            command.addAll(List.of("--file", directory.resolve("changes.yaml").toString()));
        }
        command.addAll(List.of(arguments));
        return Command.run(command, Await.SLOW_DEADLINE.toSeconds());
    }
}
