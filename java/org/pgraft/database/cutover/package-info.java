/**
 * Gives the cluster other data: a major upgrade, a restore, or a rollback. The servers make the new files next to the
 * old ones, and one log entry decides between them.
 *
 * <p>Threads: the rounds of failover decide. One more thread uses files and programs.
 *
 * <p>Start reading at {@link org.pgraft.database.cutover.CutoverDecision}.
 */
package org.pgraft.database.cutover;
