package org.pgraft.bootstrap;

import org.pgraft.common.EngineException;
import org.pgraft.common.Errors;

/** This node was removed from its cluster. */
public final class RemovedException extends EngineException {
    private static final long serialVersionUID = 1L;

    RemovedException(int node) {
        super("node " + node + " was removed from the cluster", Errors.ADD_REMOVED_NODE);
    }
}
