package org.pgraft.node.protocol;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** {@code native/shmem/protocol.h} has the same codes and limits as the engine. */
final class WireHeaderTest {
    private static final Pattern OP = Pattern.compile("\\bOP\\((\\w+), \"\\w+\", (\\d+)\\)");
    private static final Pattern LIMIT =
            Pattern.compile("(?m)^#define PGRAFT_(\\w+_(?:MAX|MIN))\\s+\\(?([\\d *]+)\\)?$");

    /** Every limit of the header must be listed here. */
    private static final Map<String, Long> LIMITS = new TreeMap<>(Map.of(
            "KEY_MAX", (long) Limits.KEY_BYTES_MAX,
            "VALUE_MAX", (long) Limits.VALUE_BYTES_MAX,
            "REQUEST_MAX", (long) Limits.REQUEST_BYTES_MAX,
            "TXN_COMPARES_MAX", (long) Limits.TXN_OPS_MAX,
            "TXN_OPS_MAX", (long) Limits.TXN_OPS_MAX,
            "PUT_MANY_MAX", (long) Limits.PUTS_MAX,
            "LEASE_MS_MIN", Limits.LEASE_MILLIS_MIN,
            "LEASE_DAYS_MAX", Limits.LEASE_MILLIS_MAX / (24 * 60 * 60 * 1000)));

    private final String header = Files.readString(Path.of("native/shmem/protocol.h"));

    WireHeaderTest() throws IOException {}

    @Test
    void when_a_session_sends_an_operation_then_the_engine_has_the_same_code() {
        final Map<String, Integer> java = new TreeMap<>(Map.of("AUTHORIZED", Authorized.CODE));
        Requests.OPS.stream()
                .filter(op -> op.access() != Op.Access.ENGINE)
                .forEach(op -> java.put(op.name(), op.code()));
        final Map<String, Integer> c = new TreeMap<>();
        OP.matcher(header).results().forEach(op -> c.put(op.group(1), Integer.valueOf(op.group(2))));

        assertEquals(java, c);
    }

    @Test
    void when_a_session_checks_a_limit_then_it_is_that_of_the_engine() {
        final Map<String, Long> c = new TreeMap<>();
        LIMIT.matcher(header).results().forEach(limit -> c.put(limit.group(1), product(limit.group(2))));

        assertEquals(LIMITS, c);
    }

    @Test
    void when_a_request_contains_an_enum_then_the_engine_has_the_same_constants() {
        assertEquals(ordinals(FailoverRequest.Kind.values()), enumerators("ORDER"));
        assertEquals(ordinals(Comparison.Target.values()), enumerators("TARGET"));
        assertEquals(ordinals(Comparison.Relation.values()), enumerators("COMPARE"));
        assertEquals(Map.of("PUT", TxnOp.PUT, "RANGE", TxnOp.RANGE, "DELETE", TxnOp.DELETE), enumerators("TXN"));
    }

    private static Map<String, Integer> ordinals(Enum<?>[] constants) {
        return Arrays.stream(constants).collect(Collectors.toMap(Enum::name, Enum::ordinal));
    }

    private Map<String, Integer> enumerators(String prefix) {
        return Pattern.compile("PGRAFT_" + prefix + "_(\\w+) = (\\d+)")
                .matcher(header)
                .results()
                .collect(Collectors.toMap(found -> found.group(1), found -> Integer.valueOf(found.group(2))));
    }

    private static long product(String factors) {
        return Arrays.stream(factors.split("\\*"))
                .map(String::strip)
                .mapToLong(Long::parseLong)
                .reduce(1, (a, b) -> a * b);
    }
}
