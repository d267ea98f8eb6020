/**
 * Whether a cluster can survive a failure. {@code pgraft status} and the status page use the same rule.
 *
 * <p>Threads: any.
 *
 * <p>Start reading at {@link org.pgraft.shared.cluster.Survival}.
 */
package org.pgraft.shared.cluster;
