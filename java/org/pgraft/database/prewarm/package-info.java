/**
 * Keeps the data that the primary uses in the memory of the standbys, so that queries are fast after a failover.
 *
 * <p>Threads: the thread of failover decides, and a separate thread reads the disk.
 *
 * <p>Start reading at {@link org.pgraft.database.prewarm.Prewarmer}.
 */
package org.pgraft.database.prewarm;
