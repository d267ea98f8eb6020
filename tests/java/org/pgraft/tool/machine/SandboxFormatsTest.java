package org.pgraft.tool.machine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;

/** This build reads the committed sandboxes of all versions. */
final class SandboxFormatsTest {
    @Test
    void when_a_committed_sandbox_is_read_then_it_has_its_nodes_and_settings(@TempDir Path temp) throws Exception {
        Formats.check(
                "sandbox",
                temp,
                directory -> sandbox(directory).save(),
                directory -> assertEquals(sandbox(directory), Sandbox.read(directory)));
    }

    private static Sandbox sandbox(Path directory) {
        Path sockets = Path.of("/sample/sockets");
        return new Sandbox(
                directory,
                new Installation(Path.of("/sample/bin")),
                sockets,
                List.of(
                        new Sandbox.Node(1, 5433, 7001, directory, sockets),
                        new Sandbox.Node(3, 5435, 7003, directory, sockets)),
                List.of("pgraft.cluster_id=sample", "pgraft.failover=on"));
    }
}
