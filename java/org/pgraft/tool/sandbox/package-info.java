/** Commands for a test cluster in one directory. {@link SandboxCommand} lists them. */
package org.pgraft.tool.sandbox;
