/**
 * Recovers a base backup next to the running server. {@link org.pgraft.database.restore.Restore} gives the result to
 * the whole cluster, and {@link org.pgraft.database.restore.StandbyBackup} to one standby. Both only read the backups
 * and the archive. All methods block, and an interrupt ends them.
 */
package org.pgraft.database.restore;
