/**
 * The methods that C calls, and the engine's access to the server: shared memory, the server log, the metrics page.
 *
 * <p>Uses every other package. No other package depends on JNI, JNA or the layout of {@code native/shmem/shared.h}.
 *
 * <p>Threads: PostgreSQL's worker calls {@link org.pgraft.worker.Worker} on its main thread, at least every 100 ms. The
 * engine's threads write the status page, the lease and the results of requests.
 *
 * <p>Start reading at {@link org.pgraft.worker.Worker}, then {@link org.pgraft.worker.EngineHost}.
 */
package org.pgraft.worker;
