/**
 * The settings of a node, parsed and checked.
 *
 * <p>Uses {@code command} for its limits.
 *
 * <p>Threads: any; all classes are immutable.
 *
 * <p>Start reading at {@link org.pgraft.config.Settings}.
 */
package org.pgraft.config;
