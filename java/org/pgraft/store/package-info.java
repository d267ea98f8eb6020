/**
 * The replicated state machine in LMDB: keys, revisions, history, TTL leases, grants and members.
 *
 * <p>C code ({@code native/store}) also reads the tables, so their layout changes only together with
 * {@link org.pgraft.store.Layout}.
 *
 * <p>Threads: one thread writes. Any thread reads, each in its own transaction.
 *
 * <p>Start reading at {@link org.pgraft.store.Store}; {@link org.pgraft.store.Applier} applies log entries.
 */
package org.pgraft.store;
