package org.pgraft.fauxdb.pipeline;

import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** Counts the values that one stage keeps in memory. Not thread-safe. */
public final class Memory {
    private final String stage;
    private final long limit;
    private final boolean spills;
    private long used;

    /** @param limit in bytes */
    public Memory(String stage, long limit) {
        this(stage, limit, false);
    }

    /** @param spills whether the stage checks {@link #isFull} and then moves its values to a file */
    Memory(String stage, long limit, boolean spills) {
        this.spills = spills;
        this.stage = stage;
        this.limit = limit;
    }

    /** Counts a value and returns it, or fails with MongoDB's error. */
    public <T> T keep(T value) {
        used += Values.memory(value);
        if (isFull() && !spills) {
            throw Code.QueryExceededMemoryLimitNoDiskUseAllowed.error(stage + " exceeded memory limit of " + limit
                    + " bytes. Reduce the input, or raise stage_memory_mb. With allowDiskUse, a sort has no such"
                    + " limit, and $group has it for each group.");
        }
        return value;
    }

    boolean isFull() {
        return used > limit;
    }

    void clear() {
        used = 0;
    }

    void release(Object value) {
        used -= Values.memory(value);
    }
}
