/** Connections to PostgreSQL through libpq, so that the tool accepts the same as psql. Start with {@link Session}. */
package org.pgraft.tool.sql;
