/** The commands that give the cluster other data. The servers do the work; the commands order it, and watch them. */
package org.pgraft.tool.cutover;
