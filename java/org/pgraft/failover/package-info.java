/**
 * Failover of the PostgreSQL primary: who is the primary, which standbys count for durability, and when a standby may
 * be promoted.
 *
 * <p>{@link org.pgraft.failover.Rules} contains every decision as a pure function. A model in the tests checks them in
 * every order of events, so change the model first when the protocol changes. {@code docs/architecture.md} describes
 * the protocol.
 *
 * <p>Uses {@code failover.condition}, {@code command}, {@code proto} and {@code config}.
 *
 * <p>Threads: any; everything is immutable.
 */
package org.pgraft.failover;
