package org.pgraft.database.cutover.work;

import java.io.IOException;

/** An error with a remedy for the operator. */
public final class Refusal extends IOException {
    private static final long serialVersionUID = 1L;

    private final String hint;

    public Refusal(String message, String hint) {
        super(message);
        this.hint = hint;
    }

    public String hint() {
        return hint;
    }
}
