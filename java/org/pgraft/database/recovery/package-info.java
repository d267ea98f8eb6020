/**
 * Recovery from a lost majority. {@link org.pgraft.database.recovery.RecoveryService} carries out two pure decisions.
 *
 * <p>{@link org.pgraft.database.recovery.Survivors} chooses the member that continues.
 * {@link org.pgraft.database.recovery.NewGeneration} makes its first state, and decides which other servers keep their
 * data.
 */
package org.pgraft.database.recovery;
