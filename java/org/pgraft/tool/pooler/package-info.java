/** Configures and runs two PgBouncers and their agent, which is in {@link org.pgraft.pooler}. */
package org.pgraft.tool.pooler;
