package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;

/** Describes requests for the list of log entries. Contains keys, but never values. Stateless. */
final class Describe {
    private static final int OPS_SHOWN = 8;

    private Describe() {}

    static String key(ByteBuffer key) {
        try {
            return StandardCharsets.UTF_8.newDecoder().decode(key.duplicate()).toString();
        } catch (CharacterCodingException e) {
            final byte[] bytes = new byte[key.remaining()];
            key.duplicate().get(bytes);
            return "\\x" + HexFormat.of().formatHex(bytes);
        }
    }

    static String range(KeyRange keys) {
        if (keys.single()) {
            return key(keys.key());
        }
        return key(keys.key()) + " to " + (keys.unbounded() ? "the last key" : key(keys.end()));
    }

    static String txn(Request.Txn txn) {
        return txn.comparisons().size() + " comparisons" + ops(" then ", txn.success()) + ops(" else ", txn.failure());
    }

    private static String ops(String before, List<TxnOp> ops) {
        final String more = ops.size() > OPS_SHOWN ? ", and " + (ops.size() - OPS_SHOWN) + " more" : "";
        return ops.isEmpty()
                ? ""
                : ops.stream().limit(OPS_SHOWN).map(Describe::op).collect(Collectors.joining(", ", before, more));
    }

    private static String op(TxnOp op) {
        if (op instanceof Request.Range read) {
            return "get " + range(read.keys());
        }
        return (op instanceof Request.Put ? "put " : "delete ") + ((Request) op).describe();
    }
}
