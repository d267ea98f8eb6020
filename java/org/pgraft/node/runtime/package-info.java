/**
 * What several packages of the engine share: clock, threads, errors, the status of the engine, and the interfaces by
 * which it reports to the server.
 *
 * <p>A class that only one package needs belongs in that package.
 *
 * <p>Threads: any, unless a class says otherwise.
 *
 * <p>Start reading at {@link org.pgraft.node.runtime.EngineStatus} and {@link org.pgraft.node.runtime.Errors}.
 */
package org.pgraft.node.runtime;
