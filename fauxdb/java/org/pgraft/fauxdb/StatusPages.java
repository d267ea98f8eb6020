package org.pgraft.fauxdb;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Gauge;
import io.prometheus.client.exporter.common.TextFormat;
import java.io.IOException;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.concurrent.Executors;
import java.util.function.DoubleSupplier;
import org.pgraft.fauxdb.command.Services;
import org.pgraft.fauxdb.replica.Status;
import org.pgraft.fauxdb.replica.Status.Role;
import org.pgraft.fauxdb.wire.Server;

/** Serves {@code /metrics} for Prometheus, and {@code /health}. No page asks PostgreSQL. */
final class StatusPages {
    private StatusPages() {}

    static void start(Services services, Server server) throws IOException {
        gauge(
                "fauxdb_up",
                "Whether PostgreSQL is available.",
                () -> services.monitor().status().role() == Role.UNAVAILABLE ? 0 : 1);
        gauge(
                "fauxdb_is_primary",
                "Whether this instance accepts writes.",
                () -> services.monitor().status().role() == Role.PRIMARY ? 1 : 0);
        gauge("fauxdb_connections", "Connections of clients.", server::connections);
        gauge(
                "fauxdb_postgres_connections_in_use",
                "Connections to PostgreSQL that are not free.",
                services.postgres()::connectionsInUse);
        gauge("fauxdb_cursors", "Open cursors.", services.cursors()::count);
        gauge("fauxdb_change_streams", "Open change streams.", services.changeStreams()::count);
        gauge("fauxdb_transactions", "Open transactions.", services.transactions()::count);
        gauge("fauxdb_write_concern_waits", "Writes that wait for more standbys.", services.replication()::waiting);
        gauge(
                "fauxdb_heap_bytes",
                "Heap in use.",
                () -> Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory());

        // Otherwise, a client that sends nothing keeps a thread forever.
        System.setProperty("sun.net.httpserver.maxReqTime", "5");
        // Otherwise, idle connections can use up the files that clients and PostgreSQL need.
        System.setProperty("jdk.httpserver.maxConnections", "128");
        HttpServer http = HttpServer.create(
                new InetSocketAddress(
                        services.settings().metricsAddress(),
                        services.settings().metricsPort()),
                0);
        http.setExecutor(Executors.newFixedThreadPool(2));
        http.createContext("/metrics", exchange -> {
            StringWriter text = new StringWriter();
            TextFormat.write004(text, CollectorRegistry.defaultRegistry.metricFamilySamples());
            reply(exchange, 200, text.toString());
        });
        http.createContext("/health", exchange -> {
            Status status = services.monitor().status();
            String reason = status.problem().isEmpty() ? "" : ": " + status.problem();
            reply(
                    exchange,
                    status.role() == Role.UNAVAILABLE ? 503 : 200,
                    status.role().name().toLowerCase(Locale.ROOT) + reason + "\n");
        });
        http.start();
    }

    private static void gauge(String name, String help, DoubleSupplier value) {
        Gauge.build(name, help)
                .create()
                .<Gauge>setChild(new Gauge.Child() {
                    @Override
                    public double get() {
                        return value.getAsDouble();
                    }
                })
                .register();
    }

    private static void reply(HttpExchange exchange, int code, String text) throws IOException {
        try (exchange) {
            byte[] body = text.getBytes(StandardCharsets.UTF_8);
            exchange.getResponseHeaders().set("Content-Type", TextFormat.CONTENT_TYPE_004);
            exchange.sendResponseHeaders(code, body.length);
            exchange.getResponseBody().write(body);
        }
    }
}
