package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.Set;

/** Classifies errors by SQLSTATE: whether the call may have taken effect, and whether a fault explains the error. */
final class Errors {
    private static final Set<String> NO_EFFECT = Set.of(
            "PGR01", // not accepted
            "55000", // not a member yet, or the engine is not running
            "08003"); // the driver noticed a closed connection before sending

    private static final Set<String> UNKNOWN = Set.of(
            "08007", // outcome unknown
            "08006", "57P01", "57P02"); // the connection or the server was terminated during the call

    /** The server is down, starting or stopping. */
    private static final Set<String> NO_CONNECTION = Set.of("08001", "08004", "57P03");

    /** Disk full or I/O error. */
    private static final Set<String> DISK = Set.of("53100", "58030");

    private static final Set<String> SESSION_USABLE = Set.of("PGR01", "55000", "08007");

    private Errors() {}

    static Operation.Outcome outcome(SQLException e) {
        return NO_EFFECT.contains(state(e)) ? Operation.Outcome.FAILED : Operation.Outcome.UNKNOWN;
    }

    /** Whether no fault explains this error of a call on an open session. */
    static boolean isUnexpected(SQLException e) {
        return !NO_EFFECT.contains(state(e)) && !UNKNOWN.contains(state(e));
    }

    /** Whether no fault explains this error of an administrative command. */
    static boolean isUnexpectedForOperator(SQLException e) {
        return isUnexpected(e) && !NO_CONNECTION.contains(state(e)) && !DISK.contains(state(e));
    }

    static boolean sessionIsUsable(SQLException e) {
        return SESSION_USABLE.contains(state(e));
    }

    static String describe(SQLException e) {
        return state(e) + " "
                + String.valueOf(e.getMessage()).lines().findFirst().orElse("");
    }

    private static String state(SQLException e) {
        return String.valueOf(e.getSQLState());
    }
}
