package org.pgraft.database.config;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.Store;

/** The configuration in the replicated store. Thread-safe. */
public final class ConfigStore {
    private final Supplier<Optional<Store>> store;
    private final LongFunction<CompletableFuture<ByteBuffer>> barrier;
    private final BiFunction<Request, Long, CompletableFuture<ByteBuffer>> propose;

    /**
     * @param barrier responds when the store has all acknowledged changes, or at the given deadline
     * @param propose appends a request to the log, with a timeout in nanoseconds
     */
    public ConfigStore(
            Supplier<Optional<Store>> store,
            LongFunction<CompletableFuture<ByteBuffer>> barrier,
            BiFunction<Request, Long, CompletableFuture<ByteBuffer>> propose) {
        this.store = store;
        this.barrier = barrier;
        this.propose = propose;
    }

    /** The version that this node has applied; negative while the store is closed. */
    long version() {
        final Optional<Store> open = store.get();
        return open.isPresent() ? open.get().configuration().version() : -1;
    }

    Configuration current() throws PgraftException {
        return Configuration.of(store.get()
                .orElseThrow(() -> new PgraftException(Errors.installingSnapshot()))
                .configuration());
    }

    CompletableFuture<ByteBuffer> catchUp(long deadlineNanos) {
        return barrier.apply(deadlineNanos);
    }

    /** Blocks until this node has the latest version. */
    Configuration latest(long deadlineNanos) throws PgraftException {
        Responses.require(catchUp(deadlineNanos).join());
        return current();
    }

    /** Blocks until the next version is stored. Returns false if another change came first. */
    boolean replace(Configuration next, long timeoutNanos) throws PgraftException {
        final ByteBuffer response = propose.apply(next.entry(), timeoutNanos).join();
        if (Responses.isError(response, SqlState.WRONG_STATE)) {
            return false;
        }
        Responses.require(response);
        return true;
    }
}
