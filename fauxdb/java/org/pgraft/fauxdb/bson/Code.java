package org.pgraft.fauxdb.bson;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.Arrays;

/** MongoDB's error codes, with the names that replies have in {@code codeName}. */
public enum Code {
    InternalError(1),
    BadValue(2),
    NoSuchKey(4),
    FailedToParse(9),
    Unauthorized(13),
    TypeMismatch(14),
    Overflow(15),
    AuthenticationFailed(18),
    IllegalOperation(20),
    InvalidBSON(22),
    NamespaceNotFound(26),
    IndexNotFound(27),
    PathNotViable(28),
    ConflictingUpdateOperators(40),
    CursorNotFound(43),
    NamespaceExists(48),
    MaxTimeMSExpired(50),
    DollarPrefixedFieldName(52),
    InvalidIdField(53),
    NotSingleValueField(54),
    EmptyFieldName(56),
    CommandNotFound(59),
    WriteConcernFailed(64),
    ImmutableField(66),
    CannotCreateIndex(67),
    InvalidOptions(72),
    InvalidNamespace(73),
    UnknownReplWriteConcern(79),
    IndexOptionsConflict(85),
    IndexKeySpecsConflict(86),
    OperationFailed(96),
    UnsatisfiableWriteConcern(100),
    WriteConflict(112),
    CommandNotSupported(115),
    DocumentValidationFailure(121),
    CappedPositionLost(136),
    ExceededMemoryLimit(146),
    ViewDepthLimitExceeded(165),
    CommandNotSupportedOnView(166),
    InvalidPipelineOperator(168),
    CannotIndexParallelArrays(171),
    QueryPlanKilled(175),
    InvalidIndexSpecificationOption(197),
    TransactionTooOld(225),
    RetryChangeStream(234),
    CursorKilled(237),
    ConversionFailure(241),
    NoSuchTransaction(251),
    InvalidResumeToken(260),
    ExceededTimeLimit(262),
    OperationNotSupportedInTransaction(263),
    ClientDisconnect(279),
    ChangeStreamFatalError(280),
    ChangeStreamHistoryLost(286),
    NoQueryExecutionPlans(291),
    QueryExceededMemoryLimitNoDiskUseAllowed(292),
    MechanismUnavailable(334),
    UnsupportedOpQueryCommand(352),
    NotWritablePrimary(10107),
    BSONObjectTooLarge(10334),
    DuplicateKey(11000),
    Interrupted(11601),
    InterruptedDueToReplStateChange(11602),
    NotPrimaryNoSecondaryOk(13435),
    NotPrimaryOrSecondary(13436),
    OutOfDiskSpace(14031),
    Location16755(16755),
    Location17262(17262),
    KeyTooLong(17280),
    ChangeStreamNotEnabled(40573);

    private final int number;

    Code(int number) {
        this.number = number;
    }

    public MongoServerError error(String message) {
        return new MongoServerError(number, name(), message);
    }

    /** The error with this number, and with its name if it has one. */
    public static MongoServerError error(int number, String message) {
        return Arrays.stream(values())
                .filter(code -> code.number == number)
                .findAny()
                .map(code -> code.error(message))
                .orElse(new MongoServerError(number, message));
    }

    /** Whether the error has this code. */
    public boolean is(MongoServerError error) {
        return error.getCode() == number;
    }

    public int number() {
        return number;
    }

    /** The error for a feature of MongoDB that FauxDB does not have. */
    public static MongoServerError unsupported(String feature) {
        return CommandNotSupported.error("FauxDB does not support " + feature);
    }
}
