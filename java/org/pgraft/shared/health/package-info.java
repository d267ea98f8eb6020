/**
 * What the worker and the tool both say about health: the states of servers, the findings of checks, and whether a
 * cluster can survive a failure. The checks are in {@code sql/health.sql}.
 *
 * <p>Threads: any.
 *
 * <p>Start reading at {@link org.pgraft.shared.health.Finding}.
 */
package org.pgraft.shared.health;
