/**
 * The terms and texts that describe a server: its state in one word, why it waits, and what an operator can do. The
 * reports of the servers and the answers of the leader contain them.
 *
 * <p>Threads: any; everything is immutable.
 *
 * <p>Start reading at {@link org.pgraft.database.condition.Condition}.
 */
package org.pgraft.database.condition;
