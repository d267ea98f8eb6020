/**
 * What databases need from a machine, and replication does not copy: locales, libraries and files for text search. A
 * standby works without them until it becomes the primary. The engine and {@code pgraft join} use the same queries.
 *
 * <p>Threads: the worker's main thread runs {@link org.pgraft.database.health.requirements.DatabaseChecks}. The rest is
 * immutable.
 *
 * <p>Start reading at {@link org.pgraft.shared.postgres.Requirements}.
 */
package org.pgraft.database.health.requirements;
