package org.pgraft.consensus.bootstrap;

import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.Errors;

/** This node was removed from its cluster. */
public final class RemovedException extends EngineException {
    private static final long serialVersionUID = 1L;

    public RemovedException() {
        super("this server was removed from the cluster", Errors.ADD_REMOVED_NODE);
    }
}
