package org.pgraft.database.model;

import java.io.Serial;

/** A broken guarantee. */
final class Violation extends RuntimeException {
    @Serial
    private static final long serialVersionUID = 1;

    Violation(String message) {
        super(message, null, false, false);
    }
}
