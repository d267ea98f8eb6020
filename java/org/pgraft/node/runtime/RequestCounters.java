package org.pgraft.node.runtime;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.LongAdder;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;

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

    public long okCount() {
        return ok.sum();
    }

    public long failedCount() {
        return failed.sum();
    }

    public long unknownCount() {
        return unknown.sum();
    }
}
