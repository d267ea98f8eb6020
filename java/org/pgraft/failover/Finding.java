package org.pgraft.failover;

/**
 * What a member reports to the operator during a {@link Cutover}. Immutable.
 *
 * @param message a clause without a period
 * @param hint full sentences; can be empty
 */
public record Finding(int node, Level level, String message, String hint) {
    /** The message for a member that is off. The tool does not wait for it. */
    public static final String ABSENT = "does not respond, and was not checked";

    /** The same for a delayed standby. */
    public static final String DELAYED = "keeps the old release until its delay has passed";

    /** How the status of a member begins while it fails to read its tables. The tool does not wait long for it. */
    public static final String UNREADABLE = "cannot read the new data";

    private static final int LENGTH_MAX = 800;

    /** Before the commit, an error ends the cutover. */
    public enum Level {
        ERROR,
        WARNING,
        INFO
    }

    /** Users choose the names in the texts, which appear in the terminal of an operator. */
    public Finding {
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
