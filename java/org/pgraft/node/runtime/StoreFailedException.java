package org.pgraft.node.runtime;

import java.io.IOException;

/**
 * The store cannot be read or written: the disk is full or fails, or files are corrupted. There is no result. The node
 * must stop applying entries, because the other members do not have this failure.
 */
public final class StoreFailedException extends IOException {
    private static final long serialVersionUID = 1L;

    /** @param message what failed, and in which file or directory */
    public StoreFailedException(String message) {
        super(message);
    }

    /**
     * @param message what failed, and in which file or directory
     * @param cause the error of LMDB or the operating system
     */
    public StoreFailedException(String message, Throwable cause) {
        super(message, cause);
    }
}
