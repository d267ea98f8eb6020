/**
 * The Java side of the shared memory in {@code native/shmem}: request slots, status, leader lease, watches, the state
 * of failover and the reports of poolers. A page is a part of this memory. No other package depends on its layout.
 *
 * <p>The build generates the class {@code Headers} from the C headers; see {@code native/shmem/README.md}. For example,
 * {@code PgraftStatus.TERM} is the offset of the field {@code term} in the struct {@code PgraftStatus}.
 *
 * <p>Threads: the worker's main thread takes the requests and writes the status. The engine's threads write the
 * responses, the leases and the actions of failover. Other processes access the same memory without locks.
 *
 * <p>Start reading at {@link org.pgraft.worker.shmem.SharedLayout}, then {@link org.pgraft.worker.shmem.SlotTable}.
 */
package org.pgraft.worker.shmem;
