/**
 * The queries that the engine runs on its own server. It has no session, so a temporary background worker runs each
 * one.
 *
 * <p>Threads: the worker's main thread starts the queries and takes their results. It never waits for them.
 * {@code OwnQueries} in the worker lists the regular ones.
 *
 * <p>Start reading at {@link org.pgraft.database.query.QueryRunner}.
 */
package org.pgraft.database.query;
