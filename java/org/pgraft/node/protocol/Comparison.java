package org.pgraft.node.protocol;

import java.nio.ByteBuffer;

/**
 * A condition of a transaction. It is evaluated before the first operation. For a key that does not exist, version,
 * revisions and lease are 0, and comparisons of the value are false.
 *
 * @param target the attribute of the key
 * @param number the number to compare with, unless the target is the value
 * @param value the value to compare with if the target is the value, otherwise null
 */
public record Comparison(Target target, Relation relation, ByteBuffer key, long number, ByteBuffer value) {
    /** Attributes of a key, in the order of their wire codes. */
    public enum Target {
        VERSION,
        CREATE_REVISION,
        MOD_REVISION,
        VALUE,
        LEASE
    }

    /** Relations, in the order of their wire codes. */
    public enum Relation {
        EQUAL,
        GREATER,
        LESS,
        NOT_EQUAL;

        /** Whether the relation is true. */
        public boolean holds(int compared) {
            return switch (this) {
                case EQUAL -> compared == 0;
                case GREATER -> compared > 0;
                case LESS -> compared < 0;
                case NOT_EQUAL -> compared != 0;
            };
        }
    }

    static Comparison read(WireReader in) throws PgraftException {
        final int target = in.u8();
        final int relation = in.u8();
        if (target >= Target.values().length || relation >= Relation.values().length) {
            throw PgraftException.malformed("transaction");
        }
        final ByteBuffer key = in.bytes();
        Checks.key(key);
        if (in.bytes().hasRemaining()) {
            throw new PgraftException(SqlState.BAD_ARGUMENT, "a comparison must name one key, not a range");
        }
        final Target on = Target.values()[target];
        return on == Target.VALUE
                ? new Comparison(on, Relation.values()[relation], key, 0, in.bytes())
                : new Comparison(on, Relation.values()[relation], key, in.i64(), null);
    }
}
