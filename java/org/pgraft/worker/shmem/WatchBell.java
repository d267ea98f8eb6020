package org.pgraft.worker.shmem;

import java.lang.invoke.VarHandle;
import org.pgraft.worker.shmem.Headers.PgraftShared;

/**
 * Wakes sessions that wait for a change of the store; see {@code native/shmem/watch.c}. Without waiting sessions, it
 * only reads one word.
 *
 * <p>Thread-safe. Called on the apply thread after each entry.
 *
 * @param memory the shared memory
 * @param wakeWorker wakes the worker's main thread, which wakes the sessions
 */
public record WatchBell(SharedMemory memory, Runnable wakeWorker) {

    /** Called when a change of the store is visible to readers. */
    public void ring() {
        // A session registers and then reads the store. This side changes the store and then reads the registration.
        // The barrier ensures that at least one of them sees the other.
        VarHandle.fullFence();
        if (memory.read(PgraftShared.WATCHED) != 0) {
            memory.write(PgraftShared.STORE_CHANGED, 1);
            wakeWorker.run();
        }
    }
}
