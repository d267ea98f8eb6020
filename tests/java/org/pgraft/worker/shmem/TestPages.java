package org.pgraft.worker.shmem;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.pgraft.worker.shmem.Headers.PgraftFailover;

/** Shared memory for the tests of other packages, which do not know its layout. */
public final class TestPages {
    private TestPages() {}

    /** The page of a primary that admits clients, and has its lease at the time 0. */
    public static FailoverPage ofPrimary() {
        ByteBuffer memory = ByteBuffer.allocateDirect(PgraftFailover.SIZEOF).order(ByteOrder.nativeOrder());
        memory.putLong(PgraftFailover.ADMITTED_EPOCH, 2);
        memory.putLong(PgraftFailover.LEASE_EPOCH, 2);
        memory.putLong(PgraftFailover.LEASE_EXPIRY_NS, 1);
        return new FailoverPage(new SharedMemory(memory), new SharedLayout(0, 0, 0, 0, 0, 0, 0, 0, 0, 0), () -> {});
    }
}
