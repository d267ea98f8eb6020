/**
 * Requests, responses and batches, and their binary format, which C also reads and writes
 * ({@code native/shmem/wire.c}).
 *
 * <p>Log entries have this format too, so it must remain compatible with older versions.
 *
 * <p>Threads: any. Everything is immutable, except the readers and writers of bytes, which one thread uses.
 *
 * <p>Start reading at {@link org.pgraft.node.protocol.Op} and {@link org.pgraft.node.protocol.Request}.
 */
package org.pgraft.node.protocol;
