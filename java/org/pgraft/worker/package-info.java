/**
 * The methods that C calls, and the host of the engine. It connects the engine to shared memory, the server log and the
 * metrics port.
 *
 * <p>No other package depends on JNI or JNA.
 *
 * <p>Threads: PostgreSQL's worker calls {@link org.pgraft.worker.Worker} on its main thread, at least every 100 ms. Any
 * thread can write to the server log.
 *
 * <p>Start reading at {@link org.pgraft.worker.Worker}, then {@link org.pgraft.worker.EngineHost}.
 */
package org.pgraft.worker;
