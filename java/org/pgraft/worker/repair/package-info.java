/** What a node does without a majority: it reads its files, and answers the messages of a recovery or a move. */
package org.pgraft.worker.repair;
