/**
 * Recovery from a lost majority. {@link org.pgraft.database.lostmajority.LostMajority} carries out two pure decisions.
 *
 * <p>{@link org.pgraft.database.lostmajority.Survivors} chooses the member that continues.
 * {@link org.pgraft.database.lostmajority.NewGeneration} makes its first state, and decides which other servers keep
 * their data.
 */
package org.pgraft.database.lostmajority;
