/**
 * The health of a server: its state in one word, why it waits, and what an operator can do. The reports of the servers
 * and the answers of the leader contain these terms and texts. The subpackages have the engine's own tests, and the
 * status of the cluster. {@code sql/health.sql} turns all this into findings, and has the other checks.
 *
 * <p>Threads: any; everything is immutable, except {@link org.pgraft.database.health.DoctorQuery}.
 *
 * <p>Start reading at {@link org.pgraft.database.health.Condition}.
 */
package org.pgraft.database.health;
