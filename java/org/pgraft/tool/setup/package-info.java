/**
 * The commands that make the server of this machine a member, or end that. Start with {@link InitCommand} and
 * {@link JoinCommand}.
 *
 * <p>Each command compares the machine with the wanted state, shows the difference as a {@link Plan}, and then carries
 * it out. So a repetition completes an interrupted command.
 */
package org.pgraft.tool.setup;
