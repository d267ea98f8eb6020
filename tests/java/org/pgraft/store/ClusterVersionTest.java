package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.pgraft.node.proto.ConfigProtos.ConfigurationProto;
import org.pgraft.node.proto.FailoverProtos.CutoverProto;
import org.pgraft.node.proto.FailoverProtos.FailoverStateProto;
import org.pgraft.node.proto.FailoverProtos.OrdersProto;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Fields;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/** A store of this version, in a cluster with other ones. {@code RollingUpgradeTest} upgrades servers. */
final class ClusterVersionTest extends StoreFixture {
    private static final Version NEXT = new Version(Version.CURRENT.number() + 1);

    @Test
    void when_a_member_runs_the_old_version_then_the_new_one_cannot_be_confirmed() throws Exception {
        store.call(start(1, Version.CURRENT, 1));
        store.call(start(2, NEXT, 1));

        final Failure failure = store.rejected(confirm(NEXT));
        assertEquals(SqlState.WRONG_STATE, failure.sqlState());
        assertEquals("Older versions: " + Version.CURRENT + " on n1 (id 1).", failure.detail());
        assertEquals(Version.CURRENT, store.store.version());
        assertFalse(store.call(confirm(Version.CURRENT)).flag());
    }

    @Test
    void when_all_members_run_the_new_version_then_each_can_go_back_until_it_is_confirmed() throws Exception {
        store.call(start(1, Version.CURRENT, 1));
        store.call(start(1, NEXT, 2));
        assertEquals(Version.CURRENT, store.store.version());

        store.call(start(1, Version.CURRENT, 3));
        assertEquals(SqlState.WRONG_STATE, store.rejected(confirm(NEXT)).sqlState());
    }

    /** This node has gone back, but the confirmation was faster than its registration. */
    @Test
    void when_a_later_version_is_confirmed_then_the_store_stops() throws Exception {
        store.call(start(1, Version.CURRENT, 1));
        store.call(start(2, Version.CURRENT, 1));
        store.call(start(1, NEXT, 2));
        store.call(new Request.NodeRemoved(2, "h", 7002).encode());

        assertEquals(
                "the cluster needs pgraft " + NEXT + ", but this is pgraft " + Version.CURRENT,
                assertStops(store.batch(confirm(NEXT)).encode()));
    }

    @Test
    void when_the_first_member_has_a_later_version_then_the_new_cluster_has_it() throws Exception {
        assertStops(store.batch(start(1, NEXT, 1)).encode());
    }

    @Test
    void when_a_member_starts_with_too_old_a_version_then_it_can_return_with_the_right_one() throws Exception {
        store.call(start(1, Version.CURRENT, 1));
        final Version older = new Version(Version.CURRENT.number() - 1);

        assertTrue(store.rejected(start(1, older, 2)).message().endsWith("but the cluster needs " + Version.CURRENT));
        assertEquals(SqlState.WRONG_STATE, store.rejected(start(2, older, 1)).sqlState());
        store.call(start(1, Version.CURRENT, 3));
    }

    static Stream<Named<ByteBuffer>> unknownRequests() throws Exception {
        final Fields cutover = new Fields().number(CutoverProto.KIND_FIELD_NUMBER, 100);
        final ByteBuffer acquire = new Request.Acquire(1, 1, 300).encode();
        return Stream.of(
                Named.of("operation", Wire.request(99).done()),
                Named.of("version of a request", new WireWriter().u8(2).u8(1).done()),
                Named.of(
                        "longer request",
                        new WireWriter().raw(Wire.put("k", "v")).u8(0).done()),
                Named.of(
                        "flag", Wire.request(1).text("k").text("v").i64(0).u8(1).done()),
                Named.of("higher limit", Wire.put("k".repeat(1000), "v")),
                Named.of("request for the leader", new Request.Barrier().encode()),
                Named.of(
                        "field of a request",
                        Wire.request(Op.Log.ACQUIRE.code())
                                .raw(new Fields().unknown().after(acquire.position(2)))
                                .done()),
                Named.of("field of the state", failover(new Fields().unknown())),
                Named.of("reason", failover(new Fields().number(FailoverStateProto.ELECTING_FIELD_NUMBER, 100))),
                Named.of("mode", orders(new Fields().number(OrdersProto.MODE_FIELD_NUMBER, 100))),
                Named.of("kind of cutover", orders(new Fields().message(OrdersProto.CUTOVER_FIELD_NUMBER, cutover))),
                Named.of(
                        "field of a setting",
                        ReplaceRecord.config(
                                        1,
                                        new Fields()
                                                .message(
                                                        ConfigurationProto.SETTINGS_FIELD_NUMBER,
                                                        new Fields()
                                                                .text(1, "jit")
                                                                .unknown())
                                                .encode())
                                .encode()));
    }

    @ParameterizedTest
    @MethodSource("unknownRequests")
    void when_an_entry_has_something_unknown_then_the_store_stops(ByteBuffer request) throws Exception {
        store.call(orders(new Fields()));
        assertStops(store.batch(Wire.put("before", "v"), request).encode());
    }

    @Test
    void when_an_entry_has_another_format_then_the_store_stops() throws Exception {
        assertStops(ByteBuffer.wrap(new byte[] {2, 1, 0}));
    }

    @Test
    void when_the_store_has_a_later_version_then_it_is_not_opened() {
        store.close();
        TestStore.setVersion(directory, NEXT);

        final String message = "the store needs pgraft " + NEXT + ", but this is pgraft " + Version.CURRENT;
        assertEquals(message, laterVersion(this::reopen));
        assertEquals(message, laterVersion(() -> DetachedStore.check(directory)));
    }

    /** Nothing may change, and the store must not be marked as failed. Returns the message. */
    private String assertStops(ByteBuffer entry) throws Exception {
        store.close();
        final List<Boolean> ends = new ArrayList<>();
        final String message;
        final StoreStats before;
        try (Store opened = Store.open(directory, 1, TestStore.LIMITS, ends::add)) {
            before = opened.stats();
            final long index = before.position().index() + 1;
            message = laterVersion(() -> opened.apply(1, index, entry));
            final Batch known = new Batch(2, 1, 1, 0, List.of(Wire.put("after", "v")));
            laterVersion(() -> opened.apply(1, index, known.encode()));
        }
        assertEquals(List.of(), ends);
        reopen();
        assertEquals(before, store.store.stats());
        assertFalse(store.store.version().isAfter(Version.CURRENT));
        return message;
    }

    private static String laterVersion(Executable call) {
        return LaterVersionException.in(assertThrows(StoreFailedException.class, call))
                .orElseThrow()
                .getMessage();
    }

    private static ByteBuffer failover(Fields state) {
        state.number(FailoverStateProto.VERSION_FIELD_NUMBER, 1).number(FailoverStateProto.EPOCH_FIELD_NUMBER, 1);
        return ReplaceRecord.failover(1, state.encode()).encode();
    }

    private static ByteBuffer orders(Fields orders) {
        return failover(new Fields().message(FailoverStateProto.ORDERS_FIELD_NUMBER, orders));
    }

    private static ByteBuffer confirm(Version version) {
        return Wire.request(Op.Log.CONFIRM_VERSION.code())
                .text(version.toString())
                .done();
    }

    private static ByteBuffer start(int node, Version version, long count) {
        return new Request.NodeStart(
                        node, new UUID(0, node), count << 20, (count - 1) << 20, "h", 7000 + node, "n" + node, version)
                .encode();
    }
}
