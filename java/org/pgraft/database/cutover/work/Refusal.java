package org.pgraft.database.cutover.work;

import java.io.IOException;

/** An error with a remedy for the operator. */
public final class Refusal extends IOException {
    private static final long serialVersionUID = 1L;

    private final String hint;
    private final boolean byOption;

    public Refusal(String message, String hint) {
        this(message, hint, false);
    }

    private Refusal(String message, String hint, boolean byOption) {
        super(message);
        this.hint = hint;
        this.byOption = byOption;
    }

    /** An error whose remedy is an option of the command. */
    public static Refusal byOption(String message, String hint) {
        return new Refusal(message, hint, true);
    }

    public boolean isByOption() {
        return byOption;
    }

    public String hint() {
        return hint;
    }
}
