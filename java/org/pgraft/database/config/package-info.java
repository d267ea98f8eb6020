/**
 * One configuration for all members: settings, and lines of {@code pg_hba.conf} and {@code pg_ident.conf}.
 *
 * <p>Start with {@link org.pgraft.database.config.Configuration}, the replicated state.
 * {@link org.pgraft.database.config.ConfigRequests} answers sessions, with a thread for each request.
 * {@link org.pgraft.database.config.ConfigKeeper} keeps the files of this server up to date, on one thread.
 */
package org.pgraft.database.config;
