/**
 * The work of a major upgrade: checks, {@code pg_upgrade}, and the new catalog.
 *
 * <p>Threads: the one that runs the tasks of a cutover. The methods block, and an interrupt ends them.
 *
 * <p>Start reading at {@link org.pgraft.database.upgrade.Upgrade}.
 */
package org.pgraft.database.upgrade;
