package org.pgraft.applications;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.pgraft.harness.Command;
import org.pgraft.harness.ContainerBackend;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Owner;

/**
 * A container with the programs in tests/applications. It shares the network of a host, so it reaches a pooler there at
 * localhost. The output of its programs is kept next to the logs of the servers.
 */
final class ApplicationMachine implements AutoCloseable {
    /** The options of a JVM that leaves the CPU to the servers. */
    static final String JAVA = "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC";

    private static final long BUILD_SECONDS = 1800;
    private static final long SCRIPT_SECONDS = 600;

    private final String container = "pgraft-applications-" + UUID.randomUUID();
    private final Path logs;

    ApplicationMachine(String image, NodeHost host) throws IOException {
        logs = Files.createDirectories(Path.of(System.getProperty("pgraft.test.logs"), "applications"));
        Command.run(List.of(
                        "docker",
                        "run",
                        "--detach",
                        "--name=" + container,
                        "--label=" + ContainerBackend.OWNER + "=" + Owner.self(),
                        "--network=container:" + ContainerBackend.container(host),
                        "--env=PGPASSWORD=secret",
                        "--env=RAILS_ENV=production",
                        image,
                        "sleep",
                        "1h"))
                .orFail("docker run");
    }

    /** Builds the image, and returns its name. */
    static String image() {
        return Command.run(
                        List.of(Path.of("tests/applications/build")
                                .toAbsolutePath()
                                .toString()),
                        BUILD_SECONDS)
                .orFail("tests/applications/build")
                .text()
                .strip()
                .replaceFirst("(?s).*\n", "");
    }

    /** Runs a script that must succeed. */
    void run(String script) {
        Command.run(shell(script), SCRIPT_SECONDS).orFail(script);
    }

    void write(String file, String text) {
        Command.run(List.of("docker", "exec", container, "sh", "-c", "printf %s \"$1\" >\"$0\"", file, text))
                .orFail("writing " + file);
    }

    /** Starts a command in a directory. */
    Program start(String name, String directory, String command) throws IOException {
        Path output = logs.resolve(name + ".out");
        Path errors = logs.resolve(name + ".errors");
        Process process = new ProcessBuilder(
                        shell("echo $$ >/run/" + name + ".pid; cd " + directory + "; exec " + command))
                .redirectOutput(output.toFile())
                .redirectError(errors.toFile())
                .start();
        return new Program(name, process, output, errors);
    }

    void signal(Program program, String signal) {
        run("kill -" + signal + " $(cat /run/" + program.name() + ".pid)");
    }

    private List<String> shell(String script) {
        return List.of("docker", "exec", container, "bash", "-ec", script);
    }

    @Override
    public void close() {
        Command.run(List.of("docker", "rm", "--force", container)).orFail("docker rm");
    }
}
