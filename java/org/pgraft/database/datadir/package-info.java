/**
 * Replaces the files of a server. While the server runs, the engine copies the primary or prepares a rewind, and
 * records a plan. At the next start, a separate Java process carries it out
 * ({@code native/failover/restart/offline.c}).
 *
 * <p>Threads: one in the engine, which blocks on PostgreSQL's programs and on the disk. The separate process has its
 * main thread, and a shutdown hook that ends these programs.
 *
 * <p>Start reading at {@link org.pgraft.database.datadir.ServerRebuild}, then
 * {@link org.pgraft.database.datadir.Offline}.
 */
package org.pgraft.database.datadir;
