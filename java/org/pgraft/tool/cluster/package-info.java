/** Commands that show and operate a running cluster through SQL. Start with {@link StatusCommand}. */
package org.pgraft.tool.cluster;
