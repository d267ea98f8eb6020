/**
 * The agent for PgBouncer: a separate program that runs next to PgBouncer, usually on the machine of an application. It
 * points one PgBouncer at the primary and another one at the standbys, and pauses them while there is no suitable
 * server. It reaches the servers only through SQL. {@code pgraft pooler} configures and starts it.
 *
 * <p>Threads: one for each server ({@code ServerSession}). They call {@code Router} one at a time.
 *
 * <p>Start reading at {@code Routes}, which contains the decisions. {@code KnownCluster} has what the agent remembers.
 */
package org.pgraft.pooler;
