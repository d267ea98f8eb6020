package org.pgraft.node.protocol;

/** One operation of a transaction. A range includes changes by earlier operations of the same transaction. */
public sealed interface TxnOp permits Request.Put, Request.Delete, Request.Range {
    /** Wire code of a put. */
    int PUT = 1;

    /** Wire code of a range. */
    int RANGE = 2;

    /** Wire code of a deletion. */
    int DELETE = 3;

    static TxnOp read(WireReader in) throws PgraftException {
        return switch (in.u8()) {
            case PUT -> Request.Put.read(in);
            case RANGE -> {
                final Request.Range range = Request.Range.read(in);
                if (range.revision() != 0) {
                    throw new PgraftException(SqlState.BAD_ARGUMENT, "a transaction cannot read an earlier revision");
                }
                yield range;
            }
            case DELETE -> Request.Delete.read(in);
            default -> throw PgraftException.malformed("transaction");
        };
    }
}
