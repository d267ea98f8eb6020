/** Configures and runs three PgBouncers and their agent, which is in {@link org.pgraft.pooler}. */
package org.pgraft.tool.pooler;
