/**
 * The PostgreSQL server of this node, as the engine sees it. Shared memory implements this interface, and so do the
 * simulations.
 *
 * <p>Threads: this package starts none.
 *
 * <p>Start reading at {@link org.pgraft.database.localserver.PostgresServer}.
 */
package org.pgraft.database.localserver;
