package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each line in the log of the agent is a message with a time. */
final class AgentLogTest {
    private static final int SSL_REQUEST_BYTES = 8;

    /** The driver reacts differently if the reset arrives before or after its next message. */
    private static final int LOGINS = 20;

    @Test
    void when_a_server_resets_connections_during_the_login_then_the_log_has_no_stack_trace(@TempDir Path directory)
            throws Exception {
        Path log = directory.resolve("log");
        try (ServerSocket server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout(60_000);
            Process agent = startAgent(directory, server.getLocalPort(), log);
            try {
                for (int login = 0; login < LOGINS; login++) {
                    resetDuringLogin(server);
                }
            } finally {
                agent.destroyForcibly().waitFor();
            }
        }
        List<String> lines = Files.readAllLines(log);
        assertTrue(lines.stream().anyMatch(line -> line.endsWith("The connection attempt failed.")), lines::toString);
        assertEquals(
                List.of(),
                lines.stream().filter(line -> !line.matches("\\d{4}-\\S+Z .*")).toList());
    }

    private static void resetDuringLogin(ServerSocket server) throws IOException {
        try (Socket client = server.accept()) {
            client.setSoLinger(true, 0);
            client.getInputStream().readNBytes(SSL_REQUEST_BYTES);
            client.getOutputStream().write('N');
        }
    }

    private static Process startAgent(Path directory, int port, Path log) throws IOException {
        Path state = Files.createDirectory(directory.resolve("state"));
        Files.writeString(state.resolve(ServerTls.FILE), ServerTls.UNVERIFIED.text());
        Files.writeString(directory.resolve("agent.conf"), """
                version = 1.0
                name = app
                servers = 127.0.0.1:%d
                database = postgres
                user = pgraft_pooler_app
                password = unused
                port = 6432
                read_port = 6433
                session_port = 6434
                max_lag = 10
                """.formatted(port));
        ProcessBuilder agent = new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                PoolerAgent.class.getName(),
                directory.toString());
        // The JVM would announce this variable in the log.
        agent.environment().remove("JAVA_TOOL_OPTIONS");
        return agent.redirectError(log.toFile()).start();
    }
}
