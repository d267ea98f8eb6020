package org.pgraft.store;

/** The store is closed, because the engine stops or a snapshot replaces the store. Nothing was done. */
public final class StoreClosedException extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    StoreClosedException() {
        super("the store is closed");
    }
}
