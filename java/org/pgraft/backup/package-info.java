/**
 * Backup, verification and restore, and the initialization of a new cluster, with or without a backup.
 *
 * <p>Uses {@code membership}, {@code bootstrap}, {@code raft} and {@code store}.
 *
 * <p>Threads: one thread reads and writes backup files, because they can take minutes.
 *
 * <p>Start reading at {@link org.pgraft.backup.Backups}; {@link org.pgraft.backup.BackupFile} describes the file
 * format.
 */
package org.pgraft.backup;
