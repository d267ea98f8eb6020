package org.pgraft.database.health;

/**
 * Why a server, or the whole cluster, does not work normally, and what an operator can do. Immutable.
 *
 * @param cause a clause without a period. One at the end is removed, because the clause can end with a hint of
 *     PostgreSQL
 * @param hint full sentences with the command that helps; empty if everything works
 */
public record Obstacle(String cause, String hint) {
    /** Everything works. */
    public static final Obstacle NONE = new Obstacle("", "");

    /** Stands for the name of the server in the hints of constants. */
    private static final String SERVER = "{server}";

    public Obstacle {
        cause = cause.endsWith(".") ? cause.substring(0, cause.length() - 1) : cause;
    }

    /** Whether everything works. */
    public boolean isNone() {
        return cause.isEmpty();
    }

    /** Returns the obstacle of a server with this name. */
    public Obstacle of(String server) {
        return new Obstacle(cause, hint.replace(SERVER, server));
    }

    /** Returns one obstacle with both causes and both hints. */
    public Obstacle and(Obstacle other) {
        return new Obstacle(isNone() ? other.cause : cause + "; " + other.cause, (hint + " " + other.hint).strip());
    }

    /** The text for the server log. */
    public String text() {
        return hint.isEmpty() ? cause : cause + ". " + hint;
    }
}
