package org.pgraft.worker.repair;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.Row;
import org.pgraft.shared.os.RecoveryRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers each {@link RecoveryRequest} of the tool on this machine.
 *
 * <p>Threads: the scheduler looks for requests. The thread of the recovery writes the response.
 */
public final class LocalRequests {
    private static final Logger LOG = LoggerFactory.getLogger(LocalRequests.class);

    private final Path folder;
    private final Function<String, CompletableFuture<ByteBuffer>> recover;

    /** Whether the last round has failed. */
    private boolean failing;

    /** @param recover returns the response for the name of a founder, as to a session */
    public LocalRequests(Path folder, Function<String, CompletableFuture<ByteBuffer>> recover) {
        this.folder = folder;
        this.recover = recover;
    }

    /** Looks for requests once per second. */
    public void begin(ScheduledExecutorService slow) {
        slow.scheduleWithFixedDelay(this::round, 0, 1, TimeUnit.SECONDS);
    }

    private void round() {
        try {
            for (RecoveryRequest request : RecoveryRequest.sent(folder)) {
                request.take().map(recover).ifPresent(result -> result.thenAccept(found -> answer(request, found)));
            }
            failing = false;
        } catch (IOException | UncheckedIOException e) {
            if (!failing) {
                LOG.warn("could not read the requests of pgraft recover: {}", e.toString());
            }
            failing = true;
        }
    }

    private static void answer(RecoveryRequest request, ByteBuffer response) {
        final Properties fields = new Properties();
        try {
            final List<Map<String, String>> rows = Row.decodeAll(Responses.require(response));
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
            LOG.warn("could not answer pgraft recover: {}", e.toString());
        }
    }
}
