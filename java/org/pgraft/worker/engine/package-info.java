/**
 * The lifecycle of a node, from claiming its data directory to its shutdown, and the routing of requests.
 *
 * <p>It connects the other packages, which do not depend on it.
 *
 * <p>Threads: requests arrive on the worker's thread and never block it. Periodic tasks and slow reads have a thread of
 * their own.
 *
 * <p>Start reading at {@link org.pgraft.worker.engine.Engine}; {@link org.pgraft.worker.engine.Replica} creates the
 * components of a running node, and {@link org.pgraft.worker.engine.RequestRouter} shows where each request goes.
 */
package org.pgraft.worker.engine;
