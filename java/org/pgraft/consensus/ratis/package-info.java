/**
 * Everything that uses Apache Ratis: its server, its state machine, which applies the log to the store, and the
 * workarounds for its errors.
 *
 * <p>Implements the interfaces of {@code raft}. Only {@code engine.Engine} and {@code engine.Replica} create these
 * objects.
 *
 * <p>Threads: those of Ratis. One of them applies entries to the store.
 *
 * <p>Start reading at {@link org.pgraft.consensus.ratis.RatisServer}; {@link org.pgraft.consensus.ratis.RatisGroup}
 * translates requests, {@link org.pgraft.consensus.ratis.RatisStateMachine} applies the log, and
 * {@link org.pgraft.consensus.ratis.RatisProperties} has all settings.
 */
package org.pgraft.consensus.ratis;
