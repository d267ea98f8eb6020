package org.pgraft.chaos;

/**
 * A call of a client and its outcome. Times are from System.nanoTime() of the test process and can be compared.
 *
 * @param client number of the client; each client has at most one call at a time
 * @param node id of the called node
 * @param expected expected value of a compare-and-set; null if the key must not exist
 * @param value value that a put or compare-and-set writes
 * @param result response, or error if the call was not OK
 */
public record Operation(
        int client,
        int node,
        Kind kind,
        String key,
        String expected,
        String value,
        long invoked,
        long returned,
        Outcome outcome,
        String result) {
    /** What the client called. */
    public enum Kind {
        /** Returns the revision. */
        PUT,
        /** A linearizable read. Returns the value or null. */
        GET,
        /** Returns t or f. */
        COMPARE_AND_SET,
        /** Returns whether the key existed, t or f. */
        DELETE
    }

    /** What the client knows about the effect of a call. */
    public enum Outcome {
        OK,
        /** The call had no effect and will not have one. */
        FAILED,
        /** The call may take effect at any time after its start, or never. */
        UNKNOWN
    }

    boolean ok() {
        return outcome == Outcome.OK;
    }

    boolean unknown() {
        return outcome == Outcome.UNKNOWN;
    }

    boolean writes() {
        return kind != Kind.GET;
    }

    /** One line of text, with times in milliseconds since a start time. */
    String describe(long start) {
        String call = switch (kind) {
            case PUT -> "put(" + value + ")";
            case GET -> "get()";
            case COMPARE_AND_SET -> "compare_and_set(" + expected + ", " + value + ")";
            case DELETE -> "delete()";
        };
        return String.format(
                "%10.3f %10.3f  client %-4d node %d  %s  %s -> %s %s",
                (invoked - start) / 1e6, (returned - start) / 1e6, client, node, key, call, outcome, result);
    }
}
