/**
 * The settings of a node, parsed and checked.
 *
 * <p>Threads: any; all classes are immutable.
 *
 * <p>Start reading at {@link org.pgraft.node.settings.Settings}.
 */
package org.pgraft.node.settings;
