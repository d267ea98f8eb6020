/**
 * What the tasks of upgrades and restores share: folders, the programs of a release, and queries on this server.
 *
 * <p>Threads: the one that runs the tasks. The methods block, and an interrupt ends them.
 *
 * <p>Start reading at {@link org.pgraft.database.cutover.work.Procedure}.
 */
package org.pgraft.database.cutover.work;
