package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** What an operator sees: health, metrics, the log, and errors in settings. */
final class OperationTest extends WithServer {
    private final HttpClient http = HttpClient.newHttpClient();

    private String page(String path) {
        HttpResponse<String> response = http.sendAsync(
                        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + METRICS_PORT + path))
                                .build(),
                        HttpResponse.BodyHandlers.ofString())
                .join();
        return response.statusCode() + " " + response.body();
    }

    @Test
    void when_postgresql_is_down_then_the_pages_say_so_and_a_write_waits() {
        items.insertOne(json("{_id: 1}"));
        assertEquals("200 primary\n", page("/health"));
        assertTrue(page("/metrics").contains("fauxdb_up 1.0")
                && page("/metrics").contains("fauxdb_command_duration_seconds_count{command=\"insert\""));
        POSTGRES.stop();
        CompletableFuture<?> write = CompletableFuture.runAsync(() -> items.insertOne(json("{_id: 2}")));
        try {
            Programs.await("the health page reports it", () -> page("/health").startsWith("503 unavailable: "));
            assertTrue(page("/metrics").contains("fauxdb_up 0.0"));
        } finally {
            POSTGRES.start();
        }
        write.join();
        assertEquals(2, items.countDocuments());
        assertTrue(FAUXDB.log().contains("PostgreSQL is not available"));
    }

    @Test
    void when_too_many_connections_to_the_pages_are_idle_then_the_next_one_is_refused() throws IOException {
        List<Socket> idle = new ArrayList<>();
        try {
            while (idle.size() < 129) {
                idle.add(new Socket("127.0.0.1", METRICS_PORT));
            }
            assertEquals(-1, idle.get(128).getInputStream().read());
            // The last connection was refused, and not closed by the time limit for all of them.
            idle.get(0).getOutputStream().write("GET /health HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            assertEquals('H', idle.get(0).getInputStream().read());
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
        Programs.await(
                "the pages work again",
                () -> !http.sendAsync(
                                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + METRICS_PORT + "/health"))
                                        .build(),
                                HttpResponse.BodyHandlers.discarding())
                        .handle((response, failure) -> failure != null)
                        .join());
    }

    @Test
    void when_a_setting_is_wrong_then_the_error_names_it() {
        Map.of(
                        "prot=1",
                        "unrecognized settings: [prot]",
                        "port=x",
                        "port must be a number from 1 to 65535, not \"x\"",
                        "authentication=yes",
                        "authentication must be on or off, not \"yes\"",
                        "members=a:1,b:1",
                        "member must be one of the addresses in members")
                .forEach((setting, message) -> assertEquals(
                        message,
                        assertThrows(IllegalArgumentException.class, () -> Settings.of(List.of(setting)))
                                .getMessage()));
    }
}
