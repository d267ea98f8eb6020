package org.pgraft.worker.repair;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.shared.os.RecoveryRequest;
import org.pgraft.shared.os.RecoveryRequest.Order;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers each {@link RecoveryRequest} of the tool on this machine.
 *
 * <p>Threads: the scheduler looks for requests. The thread that completes a request writes the response.
 */
public final class LocalRequests {
    private static final Logger LOG = LoggerFactory.getLogger(LocalRequests.class);

    /** An order must not take effect long after the operator has interrupted the command. */
    private static final Duration FAILOVER_LIMIT = Duration.ofSeconds(10);

    private final Path folder;
    private final BiFunction<ByteBuffer, Duration, CompletableFuture<ByteBuffer>> engine;

    /** Whether the last round has failed. */
    private boolean failing;

    /** @param engine carries out a request within a time limit, as for a session */
    public LocalRequests(Path folder, BiFunction<ByteBuffer, Duration, CompletableFuture<ByteBuffer>> engine) {
        this.folder = folder;
        this.engine = engine;
    }

    /** Looks for requests once per second. */
    public void begin(ScheduledExecutorService slow) {
        slow.scheduleWithFixedDelay(this::round, 0, 1, TimeUnit.SECONDS);
    }

    private void round() {
        try {
            for (RecoveryRequest request : RecoveryRequest.sent(folder)) {
                request.take().ifPresent(order -> submit(order).thenAccept(found -> answer(request, order, found)));
            }
            failing = false;
        } catch (IOException | UncheckedIOException e) {
            if (!failing) {
                LOG.warn("could not read the requests of the program pgraft: {}", e.toString());
            }
            failing = true;
        }
    }

    private CompletableFuture<ByteBuffer> submit(Order order) {
        if (!order.failover()) {
            return engine.apply(new AdminRequest.Recover(order.server()).encode(), RecoveryRequest.LIMIT);
        }
        final Kind kind = order.force() ? Kind.FORCE_FAILOVER : Kind.FAILOVER;
        return engine.apply(
                new FailoverRequest.Order(kind, order.server(), order.acceptDataLoss()).encode(), FAILOVER_LIMIT);
    }

    /** For a failover, see {@link FailoverRequest.Order}. */
    private static List<Map<String, String>> rows(Order order, ByteBuffer response) throws PgraftException {
        if (!order.failover()) {
            return NamedRow.decodeAll(response);
        }
        final WireReader in = new WireReader(Responses.body(response), "response");
        in.flag();
        return List.of(Map.of("name", in.text(), "warning", in.text()));
    }

    private static void answer(RecoveryRequest request, Order order, ByteBuffer response) {
        final Properties fields = new Properties();
        try {
            final List<Map<String, String>> rows = rows(order, Responses.require(response));
            fields.setProperty("rows", Integer.toString(rows.size()));
            for (int row = 0; row < rows.size(); row++) {
                final String prefix = row + ".";
                rows.get(row).forEach((column, value) -> fields.setProperty(prefix + column, value));
            }
        } catch (PgraftException e) {
            final Failure failure = e.failure();
            fields.setProperty("sqlstate", failure.sqlState());
            fields.setProperty("message", failure.message());
            fields.setProperty("detail", failure.detail());
            fields.setProperty("hint", failure.hint());
        }
        try {
            request.answer(fields);
        } catch (IOException e) {
            LOG.warn("could not answer the program pgraft: {}", e.toString());
        }
    }
}
