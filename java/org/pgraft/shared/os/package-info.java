/**
 * The operating system: durable changes of files, speed and free space of disks, memory, other programs, and addresses.
 *
 * <p>Threads: any. Methods that access files or run programs block.
 *
 * <p>Start reading at {@link org.pgraft.shared.os.DurableFile}.
 */
package org.pgraft.shared.os;
