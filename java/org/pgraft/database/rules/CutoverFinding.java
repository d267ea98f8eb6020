package org.pgraft.database.rules;

import java.util.Locale;

/**
 * What a member reports to the operator during a {@link Cutover}. Immutable.
 *
 * @param message a clause without a period
 * @param hint full sentences; can be empty
 * @param subject what the code refers to, if it needs that; otherwise empty
 */
public record CutoverFinding(int node, Level level, String message, String hint, Code code, String subject) {

    private static final int LENGTH_MAX = 800;

    /** Before the commit, an error ends the cutover. */
    public enum Level {
        ERROR,
        WARNING,
        INFO
    }

    /** For programs, which must not read the message. */
    public enum Code {
        NONE,
        /** The member is off. */
        ABSENT,
        /** A delayed standby keeps the old release for now. */
        DELAYED,
        /** The member has the new data, but fails to read its tables. */
        UNVERIFIED,
        /** The new release has another version of ICU on this member. */
        OTHER_ICU,
        /**
         * A restored database refuses logins, and the operator accepts that. The subject is its name in hexadecimal.
         */
        UNUSABLE_DATABASE;

        /** Empty for {@link #NONE}. */
        public String word() {
            return this == NONE ? "" : name().toLowerCase(Locale.ROOT);
        }
    }

    public CutoverFinding(int node, Level level, String message, String hint) {
        this(node, level, message, hint, Code.NONE);
    }

    public CutoverFinding(int node, Level level, String message, String hint, Code code) {
        this(node, level, message, hint, code, "");
    }

    /** Users choose the names in the texts, which appear in the terminal of an operator. */
    public CutoverFinding {
        message = printable(message);
        hint = printable(hint);
    }

    private static String printable(String text) {
        final String line = text.strip().replaceAll("\\s+", " ").replaceAll("\\p{C}", "?");
        return line.length() <= LENGTH_MAX ? line : line.substring(0, LENGTH_MAX - 3) + "...";
    }

    public boolean isError() {
        return level == Level.ERROR;
    }
}
