package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("cluster")
@Tag("core")
final class NamespaceNetworkTest {
    @Test
    void when_a_node_is_added_then_the_other_nodes_reach_the_test_at_the_same_hardware_address(@TempDir Path directory)
            throws IOException {
        assumeTrue(BackendKind.current() == BackendKind.NAMESPACES, "the nodes have network namespaces");
        NamespaceNetwork network = new NamespaceNetwork(directory);
        try {
            Path address = Path.of("/sys/class/net", Files.readString(directory.resolve("network")), "address");
            String before = Files.readString(address);
            network.attach();
            assertEquals(before, Files.readString(address));
        } finally {
            network.close();
        }
    }
}
