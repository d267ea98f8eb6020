/**
 * Durable changes of files and directories, the speed of the disk, and the exception for corrupted files.
 *
 * <p>Uses no other package of the engine.
 *
 * <p>Threads: any. Methods that access files block on the disk.
 *
 * <p>Start reading at {@link org.pgraft.disk.DurableFile}.
 */
package org.pgraft.disk;
