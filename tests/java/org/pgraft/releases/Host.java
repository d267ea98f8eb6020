package org.pgraft.releases;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** A container that acts as a machine. Its name is also that of its member. */
record Host(String name, String container) {
    private static final long SECONDS = 900;

    static Output docker(String... arguments) {
        return Command.run(
                Stream.concat(Stream.of("docker"), Stream.of(arguments)).toList(), SECONDS);
    }

    /** Runs a script as root. */
    Output attempt(String script) {
        return docker("exec", "--user=root", container, "bash", "-ec", script);
    }

    /** The same for a script that must succeed. */
    String root(String script) {
        return attempt(script).orFail(name + ": " + script).text().strip();
    }

    /** The same for a script that must fail. */
    String refused(String script) {
        Output output = attempt(script);
        assertNotEquals(0, output.status(), script + ": " + output.text());
        return output.text();
    }

    CompletableFuture<String> begin(String script) {
        return CompletableFuture.supplyAsync(() -> root(script), task -> new Thread(task).start());
    }

    String sql(String statement) {
        return docker("exec", "--user=postgres", container, "psql", "-XAtqc", statement)
                .orFail(name + ": " + statement)
                .text()
                .strip();
    }

    void kill() {
        docker("kill", container).orFail("kill");
    }

    void start() {
        docker("start", container).orFail("start");
    }
}
