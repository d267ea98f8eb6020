/** What all commands have in common: {@link Action}, their {@link Output}, and their errors ({@link ToolException}). */
package org.pgraft.tool.cli;
