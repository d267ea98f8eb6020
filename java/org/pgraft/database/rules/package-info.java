/**
 * Failover of the PostgreSQL primary: who is the primary, which standbys count for durability, and when a standby may
 * be promoted.
 *
 * <p>{@link org.pgraft.database.rules.Rules} contains every decision as a pure function. A model in the tests checks
 * them in every order of events, so change the model first when the protocol changes.
 * {@code docs/developers/architecture/database.md} describes the protocol.
 *
 * <p>Threads: any; everything is immutable.
 */
package org.pgraft.database.rules;
