package org.pgraft.fauxdb.pipeline;

import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** Counts the values that one stage keeps in memory. Not thread-safe. */
public final class Memory {
    private final String stage;
    private final long limit;
    private long used;

    /** @param limit in bytes */
    public Memory(String stage, long limit) {
        this.stage = stage;
        this.limit = limit;
    }

    /** Counts a value and returns it, or fails with MongoDB's error. */
    public <T> T keep(T value) {
        used += Values.memory(value);
        if (used > limit) {
            throw Code.QueryExceededMemoryLimitNoDiskUseAllowed.error(stage + " exceeded memory limit of " + limit
                    + " bytes. FauxDB does not use the disk for this; reduce the input, or raise stage_memory_mb.");
        }
        return value;
    }

    void release(Object value) {
        used -= Values.memory(value);
    }
}
