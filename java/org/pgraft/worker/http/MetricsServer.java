package org.pgraft.worker.http;

import io.prometheus.client.Collector;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.exporter.common.TextFormat;
import io.prometheus.client.hotspot.GarbageCollectorExports;
import io.prometheus.client.hotspot.MemoryPoolsExports;
import io.prometheus.client.hotspot.StandardExports;
import io.prometheus.client.hotspot.ThreadExports;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Latencies;

/**
 * Serves the metrics page at {@code /metrics}: the engine's status, latencies, and the JVM's memory, garbage
 * collections and threads. It also serves the {@link StatusPages}, and the {@link HealthPages}, which require no token.
 *
 * <p>Thread-safe. The thread of the {@link HttpPort} answers health checks itself, so that they wait for no other page.
 * The other pages have daemon threads, which end when idle.
 */
public final class MetricsServer implements AutoCloseable {
    /** Threads for the pages that can take long. */
    static final int THREADS = 8;

    private static final int IDLE_SECONDS = 30;

    private final CollectorRegistry registry = new CollectorRegistry();
    private final HealthPages healthPages;
    private final StatusPages statusPages;
    private final Supplier<String> token;
    private final HttpPort port;
    private final ThreadPoolExecutor threads;

    /**
     * The address of the pages and the access rules.
     *
     * @param tls the TLS certificate; empty for plain text
     * @param token the current token for reading the metrics; empty to allow everybody
     * @param connections maximum number of connections
     */
    public record Access(
            InetSocketAddress address, Optional<SSLContext> tls, Supplier<String> token, int connections) {}

    /**
     * Starts the server.
     *
     * @param access the address and the access rules
     * @param engine the metrics of the engine; called on the server's threads
     * @param health returns the node's health; must not block
     * @param status returns the data of the status page as JSON; called on the server's threads, and may block for a
     *     second
     * @throws IOException if the address cannot be opened
     */
    public MetricsServer(
            Access access, Collector engine, Supplier<Health> health, Supplier<String> status, Latencies latencies)
            throws IOException {
        engine.register(registry);
        latencies.register(registry);
        new MemoryPoolsExports().register(registry);
        new GarbageCollectorExports().register(registry);
        new ThreadExports().register(registry);
        new StandardExports().register(registry);
        healthPages = new HealthPages(health);
        statusPages = new StatusPages(status);
        token = access.token();
        threads = new ThreadPoolExecutor(
                THREADS,
                THREADS,
                IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(access.connections()),
                task -> EngineThreads.daemon("pgraft-metrics", task));
        threads.allowCoreThreadTimeOut(true);
        port = new HttpPort(access.address(), access.tls(), access.connections(), this::respond);
    }

    private CompletableFuture<PageResponse> respond(PageRequest request) {
        if (request.isHealthCheck()) {
            return CompletableFuture.completedFuture(healthPages.respond(request));
        }
        if (!BearerToken.accepts(request, token.get())) {
            return CompletableFuture.completedFuture(BearerToken.CHALLENGE);
        }
        final boolean metrics = request.path().startsWith("/metrics");
        try {
            return CompletableFuture.supplyAsync(
                    () -> metrics ? metrics(request) : statusPages.respond(request), threads);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.completedFuture(PageResponse.BUSY);
        }
    }

    private PageResponse metrics(PageRequest request) {
        final String type = TextFormat.chooseContentType(request.accept());
        final Set<String> names = Set.copyOf(request.parameters().getOrDefault("name[]", List.of()));
        final StringWriter page = new StringWriter();
        try {
            TextFormat.writeFormat(type, page, registry.filteredMetricFamilySamples(names));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return PageResponse.of(PageResponse.OK, type, page.toString());
    }

    /** The port of the server. */
    public int port() {
        return port.port();
    }

    @Override
    public void close() {
        threads.shutdown();
        port.close();
    }
}
