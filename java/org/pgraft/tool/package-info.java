/**
 * The program {@code pgraft}. Each command is one class, whose annotations define its options, its help, its man page
 * and its completion. {@link Pgraft} lists them.
 */
package org.pgraft.tool;
