/** This machine: its users, programs and PostgreSQL servers. {@link Target} finds the cluster for a command. */
package org.pgraft.tool.machine;
