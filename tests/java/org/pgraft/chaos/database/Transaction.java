package org.pgraft.chaos.database;

import org.pgraft.chaos.Operation.Outcome;

/**
 * A transaction of a client and its outcome. Times are from System.nanoTime() of the test process.
 *
 * @param number the unique number that a write adds to the data; 0 for a read
 * @param list id of the list that is read or changed; 0 for none
 * @param invoked when the client sent the last statement
 * @param source where the transaction ran
 * @param result what a read returned, or the error
 */
record Transaction(
        int client,
        Kind kind,
        int number,
        int list,
        long invoked,
        long returned,
        Outcome outcome,
        Source source,
        String result) {
    enum Kind {
        /** Inserts the number. */
        INSERT,
        /** Inserts the number in a block that commits. Its server is unknown. */
        BLOCK,
        /** Inserts the number with PREPARE TRANSACTION and COMMIT PREPARED, perhaps in two sessions. */
        PREPARED,
        /** Moves money between two accounts. */
        TRANSFER,
        /** Appends the number to a list. */
        APPEND,
        /** Reads the sum of all accounts. */
        READ_SUM,
        /** Reads a list. */
        READ_LIST
    }

    /**
     * The server that ran a transaction.
     *
     * @param server its name; empty if unknown
     * @param timeline timeline of the primary; 0 if the server is a standby or unknown
     */
    record Source(String server, long timeline) {
        static final Source UNKNOWN = new Source("", 0);

        /** Expression for the name and the timeline of the server. */
        static final String SQL = """
            current_setting('cluster_name') || ' ' || CASE WHEN pg_is_in_recovery() THEN 0
              ELSE ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int END\
            """;

        static Source parse(String text) {
            String[] parts = text.split(" ");
            return new Source(parts[0], Long.parseLong(parts[1]));
        }

        boolean primary() {
            return timeline > 0;
        }
    }

    private static final int SHOWN_MAX = 300;

    boolean ok() {
        return outcome == Outcome.OK;
    }

    /** One line of text, with times in milliseconds since a start time. */
    String describe(long start) {
        return String.format(
                "%10.3f %10.3f  client %-3d %-9s number %-6d list %d  %s timeline %d  %s %s",
                (invoked - start) / 1e6,
                (returned - start) / 1e6,
                client,
                kind,
                number,
                list,
                source.server(),
                source.timeline(),
                outcome,
                result.length() <= SHOWN_MAX ? result : "... " + result.substring(result.length() - SHOWN_MAX));
    }
}
