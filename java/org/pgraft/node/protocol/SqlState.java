package org.pgraft.node.protocol;

/**
 * SQLSTATEs of the engine's errors. Those with PGR are specific to pgraft; see PostgreSQL's documentation, appendix A,
 * for the others.
 */
public final class SqlState {
    /** Nothing was appended to a log. The request can be retried. */
    public static final String NOT_ACCEPTED = "PGR01";

    /** The requested revision was compacted or does not exist yet. */
    public static final String REVISION_NOT_KEPT = "PGR02";

    /**
     * The grants on keys have changed since the session checked them. Clients never see this error: the session checks
     * again and repeats the request.
     */
    public static final String GRANTS_CHANGED = "PGR03";

    /** The request may have been executed, or may still be executed (transaction_resolution_unknown). */
    public static final String OUTCOME_UNKNOWN = "08007";

    /** The leader cannot connect to a node that shall be added (sqlclient_unable_to_establish_sqlconnection). */
    public static final String CANNOT_CONNECT = "08001";

    /** A message is malformed (protocol_violation). */
    public static final String PROTOCOL_VIOLATION = "08P01";

    /** A limit was exceeded (program_limit_exceeded). */
    public static final String LIMIT_EXCEEDED = "54000";

    /** An argument is invalid (invalid_parameter_value). */
    public static final String BAD_ARGUMENT = "22023";

    /** The lease or the member does not exist (undefined_object). */
    public static final String NO_SUCH_OBJECT = "42704";

    /** The state of the node or the cluster does not allow the request (object_not_in_prerequisite_state). */
    public static final String WRONG_STATE = "55000";

    /** The store's quota is used up (disk_full). */
    public static final String STORE_FULL = "53100";

    /** Files are corrupted (data_corrupted). */
    public static final String CORRUPTION = "XX001";

    /** A file does not exist (undefined_file). */
    public static final String NO_SUCH_FILE = "58P01";

    /** A file already exists (duplicate_file). */
    public static final String FILE_EXISTS = "58P02";

    /** A file cannot be read or written (io_error). */
    public static final String IO_FAILED = "58030";

    /** Not all members support the request yet (feature_not_supported). */
    public static final String NOT_SUPPORTED = "0A000";

    private SqlState() {}
}
