package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.dockerjava.api.model.Bind;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.ContainerBackend;
import org.pgraft.harness.Output;
import org.pgraft.harness.Owner;
import org.pgraft.harness.Tool;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.containers.Container.ExecResult;
import org.testcontainers.containers.ExecConfig;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.utility.DockerImageName;

/** Builds the Debian packages and the container image, and starts containers that are removed after each test. */
@Tag("containers")
abstract class PackageFixture {
    private static final long BUILD_SECONDS = 1800;
    static final String ANY_PRIMARY = "host=n1,n2,n3 user=postgres dbname=postgres target_session_attrs=read-write";

    static String bare;
    static String image;

    final List<AutoCloseable> opened = new ArrayList<>();

    @BeforeAll
    static void build() {
        ContainerBackend.removeAbandoned(DockerClientFactory.instance().client());
        String output = Command.run(
                        List.of(Path.of("tests/container/package")
                                .toAbsolutePath()
                                .toString()),
                        BUILD_SECONDS)
                .orFail("tests/container/package")
                .text()
                .strip();
        // The last two lines name the images. Progress messages come before them.
        List<String> lines = output.lines().toList();
        bare = lines.get(lines.size() - 2);
        image = lines.getLast();
    }

    @AfterEach
    void close() throws Exception {
        for (int i = opened.size() - 1; i >= 0; i--) {
            opened.get(i).close();
        }
    }

    /** Starts a machine with a new server. */
    GenericContainer<?> machine(Network network, String name) throws Exception {
        GenericContainer<?> machine = container(image)
                .withNetwork(network)
                .withNetworkAliases(name)
                .withCreateContainerCmdModifier(command -> command.withHostName(name))
                .withCommand("sleep", "infinity")
                .waitingFor(Wait.forSuccessfulCommand("true"));
        machine.start();
        // Debian's package creates this server, except in the image.
        root(machine, "pg_createcluster 17 main --start");
        return machine;
    }

    Network network() {
        Network network = Network.builder()
                .createNetworkCmdModifier(command -> command.withLabels(Map.of(ContainerBackend.OWNER, Owner.self())))
                .build();
        opened.add(network);
        return network;
    }

    /** The name of a new volume. Call this before you create its containers. */
    String volume() {
        String name = "pgraft-" + UUID.randomUUID();
        opened.add(() ->
                Command.run(List.of("docker", "volume", "rm", "--force", name)).orFail("docker volume rm"));
        return name;
    }

    /** Runs the image until it ends. A shell splits the options of Docker, and the arguments of the container. */
    static Output run(String options, String arguments) {
        return Command.run(List.of(
                "sh",
                "-c",
                "exec docker run --rm --label %s=%s %s %s %s"
                        .formatted(ContainerBackend.OWNER, Owner.self(), options, image, arguments)));
    }

    static void assertRefused(Output output, String reason) {
        assertTrue(output.status() != 0 && output.text().contains(reason), output.text());
    }

    /** Starts three members, as in the documentation. */
    List<GenericContainer<?>> members(Network network, String failover) {
        List<GenericContainer<?>> members = new ArrayList<>();
        String certificates = volume();
        for (int i = 1; i <= 3; i++) {
            GenericContainer<?> member = container(image)
                    .withNetwork(network)
                    .withNetworkAliases("n" + i)
                    .withEnv("POSTGRES_PASSWORD", "sec:ret")
                    .withCreateContainerCmdModifier(command -> command.getHostConfig()
                            .withBinds(Bind.parse(certificates + ":/var/lib/pgraft-certificates")))
                    .withCommand(
                            "-c",
                            "pgraft.failover=" + failover,
                            "-c",
                            "pgraft.cluster_id=image",
                            "-c",
                            "pgraft.name=n" + i,
                            "-c",
                            "pgraft.initial_cluster=n1=n1:7001,n2=n2:7001,n3=n3:7001",
                            "-c",
                            "pgraft.listen_address=*")
                    .waitingFor(Wait.forSuccessfulCommand("test -S /var/run/postgresql/.s.PGSQL.5432"));
            members.add(member);
        }
        members.parallelStream().forEach(GenericContainer::start);
        return members;
    }

    /** Does the steps of the README, and returns the command with which a machine joins. */
    static String setUp(List<GenericContainer<?>> machines) throws Exception {
        String created = root(machines.get(0), "pgraft init --yes --json");
        String join = "umask 077 && echo " + Tool.jq(".token", created) + " >/root/token && pgraft join "
                + Tool.jq(".address", created) + " --yes --token-file /root/token";
        root(machines.get(1), join);
        root(machines.get(2), join);
        awaitStandbys(machines.get(0));
        return join;
    }

    /** The last steps of the README. The machine of the application has the token, and the package of the pooler. */
    static void connectApplication(GenericContainer<?> primary, GenericContainer<?> machine, String options)
            throws Exception {
        root(
                primary,
                "runuser -u postgres -- psql -c \"CREATE ROLE app LOGIN PASSWORD 'change-me'\""
                        + " -c \"CREATE DATABASE app OWNER app\"");
        // Only the image has this directory before the setup.
        root(machine, "rmdir /etc/pgraft-pooler");
        String output = root(
                machine,
                "pgraft pooler setup " + sql(primary, "SHOW pgraft.address") + " --yes --token-file /root/token "
                        + options);
        assertFalse(output.contains("does not verify"), output);
        // The containers have no systemd.
        root(machine, "setsid pgraft pooler run >/root/pooler.log 2>&1 &");
        String query = "SELECT ssl AND NOT pg_is_in_recovery() FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
        Await.value(
                "the application is connected",
                () -> root(machine, "psql postgresql://app:change-me@localhost:6432/app -XAtc '" + query + "'"),
                "t"::equals);
    }

    static void awaitStandbys(GenericContainer<?> machine) throws Exception {
        Await.until(
                "two standbys stream",
                () -> root(machine, "pgraft status")
                                .lines()
                                .filter(line -> line.contains("streaming"))
                                .count()
                        == 2);
    }

    static String startOf(GenericContainer<?> container) {
        return container
                .getDockerClient()
                .inspectContainerCmd(container.getContainerId())
                .exec()
                .getState()
                .getStartedAt();
    }

    /** Runs a statement on the primary, with the password that the entrypoint has stored in the given container. */
    static String onPrimary(GenericContainer<?> container, String sql) throws Exception {
        return execute(container, "postgres", "psql", ANY_PRIMARY, "-XAtqc", sql);
    }

    static String address(GenericContainer<?> container, Network network) {
        return container
                .getDockerClient()
                .inspectContainerCmd(container.getContainerId())
                .exec()
                .getNetworkSettings()
                .getNetworks()
                .values()
                .stream()
                .filter(joined -> network.getId().equals(joined.getNetworkID()))
                .findFirst()
                .orElseThrow()
                .getIpAddress();
    }

    static Path debianPackage(String name) throws Exception {
        try (Stream<Path> files = Files.list(Path.of("target/deb/container"))) {
            return files.filter(file -> file.getFileName().toString().startsWith(name + "_"))
                    .findFirst()
                    .orElseThrow()
                    .toAbsolutePath();
        }
    }

    GenericContainer<?> container(String name) {
        GenericContainer<?> container =
                new GenericContainer<>(DockerImageName.parse(name)).withLabel(ContainerBackend.OWNER, Owner.self());
        opened.add(container);
        return container;
    }

    static String root(GenericContainer<?> container, String line) throws Exception {
        return execute(container, "root", "sh", "-c", line);
    }

    static String sql(GenericContainer<?> container, String sql) throws Exception {
        return execute(container, "postgres", "psql", "-XAtqc", sql);
    }

    /** Runs a command and returns its standard output. Throws an error with both outputs if it fails. */
    static String execute(GenericContainer<?> container, String user, String... command) throws Exception {
        ExecResult result = container.execInContainer(
                ExecConfig.builder().user(user).workDir("/").command(command).build());
        new Output(result.getExitCode(), result.getStdout() + result.getStderr()).orFail(String.join(" ", command));
        return result.getStdout().strip();
    }
}
