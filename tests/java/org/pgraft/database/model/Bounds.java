package org.pgraft.database.model;

/**
 * The size of a cluster, and the limits of a run.
 *
 * @param copies how many standbys must confirm a commit
 * @param strict whether commits wait if fewer standbys are left. Otherwise the number of copies falls with them
 * @param priorityChanges how often a server restarts with another priority
 * @param asynchronous whether commits do not wait for standbys while server 0 is the primary
 * @param restores how often the files of a server go back in time
 */
record Bounds(
        int nodes,
        int copies,
        boolean strict,
        int epochs,
        int records,
        int quorumChanges,
        int priorityChanges,
        boolean asynchronous,
        int restores) {}
