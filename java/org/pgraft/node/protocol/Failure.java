package org.pgraft.node.protocol;

/**
 * An error that PostgreSQL reports to the client.
 *
 * @param sqlState five characters, see {@link SqlState}
 * @param message one line in lower case without a full stop
 * @param detail complete sentences, or empty
 * @param hint complete sentences that say what to do, or empty
 */
public record Failure(String sqlState, String message, String detail, String hint) {
    /** @throws IllegalArgumentException if {@code sqlState} does not have five characters */
    public Failure {
        if (sqlState.length() != 5) {
            throw new IllegalArgumentException("not an SQLSTATE: " + sqlState);
        }
    }
}
