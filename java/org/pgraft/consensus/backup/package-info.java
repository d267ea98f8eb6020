/**
 * Backup, verification and restore, and the initialization of a new cluster, with or without a backup.
 *
 * <p>Threads: one thread reads and writes backup files, because they can take minutes.
 *
 * <p>Start reading at {@link org.pgraft.consensus.backup.Backups}; {@link org.pgraft.consensus.backup.BackupFile}
 * describes the file format.
 */
package org.pgraft.consensus.backup;
