/**
 * What several packages of the engine share: clock, threads, errors, the status of the engine, and the interfaces by
 * which it reports to the server.
 *
 * <p>Uses {@code store}, {@code disk}, {@code command} and {@code config}. A class that only one package needs belongs
 * into that package.
 *
 * <p>Threads: any, unless a class says otherwise.
 *
 * <p>Start reading at {@link org.pgraft.common.EngineStatus} and {@link org.pgraft.common.Errors}.
 */
package org.pgraft.common;
