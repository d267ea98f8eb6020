/**
 * Exchanges the files of a server while it is stopped. Runs in a separate Java process, which the postmaster starts
 * before it reads the data ({@code native/failover/offline.c}). The engine uses the classes that record what shall be
 * done.
 *
 * <p>Uses {@code disk} and {@code failover}.
 *
 * <p>Threads: the main thread, and a shutdown hook that ends the programs of PostgreSQL.
 *
 * <p>Start reading at {@link org.pgraft.failover.offline.Offline}.
 */
package org.pgraft.failover.offline;
