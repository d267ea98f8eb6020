package org.pgraft.node.runtime;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.LongAdder;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineStatus.Counters;

/** Counts completed requests by outcome. Thread-safe. */
public final class RequestCounters {
    private final LongAdder ok = new LongAdder();
    private final LongAdder failed = new LongAdder();
    private final LongAdder unknown = new LongAdder();

    /**
     * Counts a response as successful or failed. Responses with {@link SqlState#GRANTS_CHANGED} do not count, because
     * the session sends the request again.
     */
    public void answered(ByteBuffer response) {
        if (Responses.isOk(response)) {
            ok.increment();
        } else if (!Responses.isError(response, SqlState.GRANTS_CHANGED)) {
            failed.increment();
        }
    }

    public void failed() {
        failed.increment();
    }

    public void unknown() {
        unknown.increment();
    }

    /** The current counts, together with the other counters of the engine. */
    public Counters with(long elections, long leaseRounds) {
        return new Counters(elections, ok.sum(), failed.sum(), unknown.sum(), leaseRounds);
    }
}
