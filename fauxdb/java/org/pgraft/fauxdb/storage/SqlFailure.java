package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.sql.SQLException;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.postgresql.util.PSQLException;
import org.postgresql.util.ServerErrorMessage;

/** An error of PostgreSQL or of the connection to it. */
public final class SqlFailure extends RuntimeException {
    /**
     * A unique index that has refused an array, because it is not a multikey index yet. All names are those in
     * PostgreSQL.
     */
    public record FirstArray(String schema, String table, String index) {}

    private static final long serialVersionUID = 1;
    private static final Set<String> CONFLICTS = Set.of("40001", "40P01", "55P03");
    private static final Set<String> SCHEMA_RACES = Set.of("42P01", "3F000", "42P06", "42P07", "42710", "2BP01");

    private final String state;
    private final ServerErrorMessage details;

    public SqlFailure(SQLException cause) {
        super(cause);
        state = cause.getSQLState() == null ? "08000" : cause.getSQLState();
        details = cause instanceof PSQLException server ? server.getServerErrorMessage() : null;
    }

    /** Whether the connection is gone, or its server is handing over. The outcome of a commit is then unknown. */
    public boolean lostConnection() {
        return (state.startsWith("08") && !state.equals("08P01"))
                || state.startsWith("57P")
                || isFenced()
                || (details != null && "FATAL".equals(details.getSeverity()) && !state.startsWith("28"));
    }

    /** Whether PostgreSQL has reported the error, and the session continues. Nothing has committed then. */
    boolean hasRolledBack() {
        return details != null && !lostConnection();
    }

    /**
     * In a switchover, pgraft refuses statements with the SQLSTATE of a conflict. Only the next primary can execute
     * them.
     */
    private boolean isFenced() {
        return details != null && state.equals("40001") && "pgraft_switchover".equals(details.getConstraint());
    }

    /** Whether another session was in the way, so that a new attempt can succeed. */
    public boolean isConflict() {
        return (CONFLICTS.contains(state) && !isFenced())
                || SCHEMA_RACES.contains(state)
                || (state.equals("23505") && "pg_catalog".equals(details.getSchema()));
    }

    /** For an attempt to connect: whether the role, its password or pg_hba.conf is the cause. */
    public boolean isRefusedLogin() {
        return state.startsWith("28") || state.equals("42501") || state.equals("08004");
    }

    /** Whether the statement has given up its wait for a lock, also in a deadlock. */
    public boolean isBlocked() {
        return state.equals("55P03") || state.equals("40P01");
    }

    /** Whether a time limit or a request has canceled the statement. */
    public boolean isCanceled() {
        return state.equals("57014");
    }

    /** Whether the document is the cause, so that the other documents of a batch can still be written. */
    public boolean isDocumentError() {
        return !isConflict()
                && (state.startsWith("23")
                        || state.startsWith("22")
                        || state.startsWith("54")
                        || state.equals("FX003")
                        || state.equals("FX004")
                        || state.equals("P0001"));
    }

    /** Whether {@code fauxdb.record_reply()} found that the write was executed before. */
    public boolean isRepeatedWrite() {
        return state.equals("FX001");
    }

    /** The name of the unique index that was violated; null for other errors. */
    String violatedIndex() {
        return state.equals("23505") && !isConflict() ? details.getConstraint() : null;
    }

    /**
     * The duplicate values as an array in JSON, if the trigger of a multikey index has reported them; otherwise null.
     */
    String duplicateEntry() {
        return "doc".equals(details.getColumn()) ? details.getDetail() : null;
    }

    /** Null for other errors. */
    public FirstArray firstArray() {
        return state.equals("FX002")
                ? new FirstArray(details.getSchema(), details.getTable(), details.getConstraint())
                : null;
    }

    private String message() {
        if (details == null) {
            return getCause().getMessage();
        } else if (state.equals("2BP01") && details.getDetail() != null) {
            // The hint of PostgreSQL suggests CASCADE, which commands do not have.
            return details.getMessage() + ": " + details.getDetail().replace("\n", "; ")
                    + ". Drop the dependent objects in SQL first, as their owner or as a superuser.";
        }
        return details.getMessage() + (details.getHint() == null ? "" : ". " + details.getHint());
    }

    /** The error for the client. */
    public MongoServerError toError() {
        Code code = lostConnection()
                ? Code.InterruptedDueToReplStateChange
                : isConflict()
                        ? Code.WriteConflict
                        : switch (state) {
                            case "25006" -> Code.NotWritablePrimary;
                            case "42501" -> Code.Unauthorized;
                            case "57014" -> Code.MaxTimeMSExpired;
                            case "23505" -> Code.DuplicateKey;
                            case "23514", "23503", "23502" -> Code.DocumentValidationFailure;
                            case "FX010" -> Code.ChangeStreamNotEnabled;
                            case "FX011" -> Code.ChangeStreamHistoryLost;
                            case "FX002" -> Code.WriteConflict;
                            case "FX003" -> Code.CannotIndexParallelArrays;
                            case "FX004" -> Code.CommandNotSupported;
                            case "22FX1" -> Code.Location17262;
                            case "22FX2" -> Code.Location16755;
                            case "54000" -> Code.KeyTooLong;
                            case "53100" -> Code.OutOfDiskSpace;
                            default -> Code.OperationFailed;
                        };
        // Applications look for these words.
        String prefix = code == Code.DuplicateKey
                ? "E11000 duplicate key error: "
                : code == Code.MaxTimeMSExpired ? "operation exceeded time limit or was canceled: " : "";
        return code.error(prefix + message() + " (SQLSTATE " + state + ")");
    }
}
