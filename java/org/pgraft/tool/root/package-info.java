/**
 * All that root does after the tool has given up root. These classes run in a separate process, connect to no server,
 * and check each request as if the user of the server had sent it.
 */
package org.pgraft.tool.root;
