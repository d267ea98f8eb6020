package org.pgraft.consensus.bootstrap;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.ConnectionLimiter;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.settings.TestSettings;

final class StartFailureTest {
    @Test
    void when_the_machine_does_not_have_the_address_then_no_program_is_blamed_for_using_the_port() throws Exception {
        final IOException error = failureToListen(new InetSocketAddress("203.0.113.1", 7001));
        final Settings settings = TestSettings.parse(List.of("listen_address=203.0.113.1", "allow_insecure=on"));
        final EngineException failure = StartFailure.of(error, settings, Path.of("/nowhere"));
        assertEquals("203.0.113.1 is not an address of this machine", failure.getMessage());
        assertEquals(
                "If the address of the machine has changed, run pgraft move."
                        + " Otherwise correct pgraft.listen_address.",
                failure.hint());
    }

    @Test
    void when_another_program_uses_the_port_then_the_message_says_so_and_how_to_find_it() throws Exception {
        final IOException error = new BindException("Address already in use");
        final EngineException failure =
                StartFailure.of(error, TestSettings.parse(List.of("port=7001")), Path.of("/nowhere"));
        assertEquals("could not listen on 127.0.0.1:7001: Address already in use", failure.getMessage());
        assertEquals(
                "Stop the program that uses the port. To find it, run as root: ss -ltnp 'sport = :7001'",
                failure.hint());
    }

    private static IOException failureToListen(InetSocketAddress address) {
        final ConnectionLimiter limiter =
                new ConnectionLimiter(ConnectionLimiter.Limits.ofThisProcess(), System::nanoTime, channel -> {});
        try (PeerPort port = new PeerPort(address, TestPort.CLUSTER, limiter)) {
            return assertThrows(IOException.class, () -> port.serve(TestPort.ECHO));
        }
    }
}
