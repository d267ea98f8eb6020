/** An authority in a directory, for clusters that are set up by settings. */
package org.pgraft.tool.certificates;
