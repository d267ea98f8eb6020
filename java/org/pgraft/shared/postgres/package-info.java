/**
 * What the worker and the tool both know about PostgreSQL: its file formats and programs, Debian's layout, and what a
 * database needs from a machine.
 *
 * <p>Threads: any. Methods that access files or run programs block.
 *
 * <p>Start reading at {@link org.pgraft.shared.postgres.ControlData}.
 */
package org.pgraft.shared.postgres;
