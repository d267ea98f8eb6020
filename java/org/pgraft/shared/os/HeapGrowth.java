package org.pgraft.shared.os;

/**
 * Keeps the heap of a long-running JVM small. The serial collector of Java 25 collects old objects only when the heap
 * has reached its limit, so garbage would fill all of it.
 *
 * <p>Only for the serial collector. Others collect old objects in time, and without such a pause. Not thread-safe.
 */
public final class HeapGrowth {
    private final long usualBytes;
    private long bytes = Runtime.getRuntime().totalMemory();

    /** @param usualBytes up to this size, the heap grows without collections, so that they do not delay a start */
    public HeapGrowth(long usualBytes) {
        this.usualBytes = usualBytes;
    }

    /**
     * Runs a full collection if the heap has grown since the last call. That collection also sets the size of the heap,
     * with room for new objects. The heap can grow freely between two calls.
     */
    public void collectIfGrown() {
        if (Runtime.getRuntime().totalMemory() > Math.max(bytes, usualBytes)) {
            System.gc();
        }
        bytes = Runtime.getRuntime().totalMemory();
    }
}
