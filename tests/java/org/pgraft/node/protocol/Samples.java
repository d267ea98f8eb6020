package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.pgraft.shared.version.Version;

/** A request of each kind, with the bytes that the C code or the engine sends for it. */
final class Samples {
    static final String SECRET = "secret";

    private static final ByteBuffer KEY = bytes("key");
    private static final ByteBuffer VALUE = bytes(SECRET);
    private static final ByteBuffer NONE = bytes("");
    private static final KeyRange ONE = new KeyRange(KEY, NONE);
    private static final KeyRange SOME = new KeyRange(KEY, bytes("kez"));
    private static final UUID DIRECTORY = new UUID(0x0123456789abcdefL, 0xfedcba9876543210L);

    private Samples() {}

    static Map<Request, ByteBuffer> requests() {
        final Map<Request, ByteBuffer> all = new LinkedHashMap<>();
        all.put(
                new Request.Put(KEY, VALUE, 0),
                op(1).text("key").text(SECRET).i64(0).u8(0).done());
        all.put(
                new Request.Put(KEY, VALUE, 1L << 33),
                op(1).text("key").text(SECRET).i64(1L << 33).u8(0).done());
        all.put(
                new Request.Put(KEY, NONE, 0),
                op(1).text("key").text("").i64(0).u8(0).done());
        all.put(new Request.Delete(ONE), op(2).text("key").text("").u8(0).done());
        all.put(new Request.Delete(SOME), op(2).text("key").text("kez").u8(0).done());
        all.put(
                new Request.Txn(List.of(), List.of(), List.of()),
                op(3).u16(0).u16(0).u16(0).done());
        all.put(transaction(), transactionBytes());
        all.put(
                new Request.Range(ONE, 0, 0, false, false),
                range("").i64(0).i64(0).u8(0).done());
        all.put(
                new Request.Range(SOME, 10, 77, true, false),
                range("kez").i64(10).i64(77).u8(1).done());
        all.put(
                new Request.Range(SOME, 0, 0, false, true),
                range("kez").i64(0).i64(0).u8(2).done());
        all.put(new Request.Compact(1L << 40), op(5).i64(1L << 40).done());
        all.put(new Request.Reset(), op(6).done());
        all.put(new LeaseRequest.Grant(1L << 34), op(7).i64(1L << 34).done());
        all.put(new LeaseRequest.Revoke(1L << 33), op(8).i64(1L << 33).done());
        all.put(
                new LeaseRequest.Expire(3, List.of(7L, 1L << 33)),
                op(25).i64(3).u16(2).i64(7).i64(1L << 33).done());
        all.put(new LeaseRequest.KeepAlive(9), op(30).i64(9).done());
        all.put(new LeaseRequest.ListAll(), op(31).done());
        all.put(new LeaseRequest.Keys(9), op(32).i64(9).done());
        all.put(
                new Authorized(1L << 33, new Request.Reset()),
                op(11).i64(1L << 33).raw(op(6).done()).done());
        all.put(
                new Authorized(Authorized.EXEMPT, new Request.Delete(ONE)),
                op(11).i64(-1).raw(op(2).text("key").text("").u8(0).done()).done());
        all.put(
                new GrantRequest.Grant(bytes("app"), KEY, GrantRequest.ALL),
                op(12).text("app").text("key").u8(3).done());
        all.put(
                new GrantRequest.Revoke(bytes("app"), NONE, GrantRequest.READ),
                op(13).text("app").text("").u8(1).done());
        all.put(new GrantRequest.Enforce(true), op(14).u8(1).done());
        all.put(new Request.LogAppend(7, VALUE), op(10).i64(7).text(SECRET).done());
        all.put(
                new Request.Acquire(3, 1L << 33, 900),
                op(20, new Fields().number(1, 3).number(2, 1L << 33).number(3, 900)));
        all.put(
                new Request.Release(3, 1L << 33),
                op(21, new Fields().number(1, 3).number(2, 1L << 33)));
        all.put(
                new Request.NodeStart(3, DIRECTORY, 5L << 20, 4L << 20, "host", 7001, "näme", new Version(102)),
                op(
                        22,
                        new Fields()
                                .number(1, 3)
                                .message(
                                        2,
                                        new Fields()
                                                .fixed(1, 0x0123456789abcdefL)
                                                .fixed(2, 0xfedcba9876543210L))
                                .number(3, 5L << 20)
                                .number(4, 4L << 20)
                                .text(5, "host")
                                .number(6, 7001)
                                .text(7, "näme")
                                .number(8, 102)));
        all.put(
                new Request.NodeRemoved(3, "10.0.0.3", 7003),
                op(23, new Fields().number(1, 3).text(2, "10.0.0.3").number(3, 7003)));
        final ByteBuffer state =
                new Fields().number(1, 7).number(2, 3).text(4, SECRET).encode();
        all.put(ReplaceRecord.failover(7, state), op(26).i64(7).bytes(state).done());
        all.put(
                new AdminRequest.ConfirmVersion(new Version(112)),
                op(15).text("1.12").done());
        all.put(
                new StatusReport(3, 1L << 33, 7, -1, 1000, VALUE),
                op(
                        33,
                        new Fields()
                                .number(1, 3)
                                .number(2, 1L << 33)
                                .signed(3, 7)
                                .signed(4, -1)
                                .number(5, 1000)
                                .text(6, SECRET)));
        all.put(new FailoverRequest.Status(), op(34).done());
        all.put(new FailoverRequest.History(), op(35).done());
        all.put(new FailoverRequest.CutoverStatus(), op(37).done());
        all.put(
                new FailoverRequest.CutoverOrder("upgrade", List.of("release=18", "keep=n3")),
                op(38).text("upgrade").u16(2).text("release=18").text("keep=n3").done());
        all.put(
                new FailoverRequest.Order(FailoverRequest.Kind.FAILOVER, "n2", true),
                op(36).u8(3).text("n2").u8(1).done());
        all.put(
                ReplaceRecord.config(7, new Fields().encode()),
                op(27).i64(7).bytes(new Fields().encode()).done());
        all.put(
                new ConfigRequest.Change("ann", -1, 4, Map.of("jit", Optional.empty(), "work_mem", Optional.of("1MB"))),
                op(58).text("ann")
                        .i64(-1)
                        .i64(4)
                        .u16(2)
                        .text("JIT")
                        .u8(0)
                        .text("")
                        .text("work_mem")
                        .u8(1)
                        .text("1MB")
                        .done());
        all.put(new ConfigRequest.Status(), op(59).done());
        all.put(new ConfigRequest.History(), op(60).done());
        all.put(new Request.SetQuota(1L << 34), op(24).i64(1L << 34).done());
        all.put(new Request.Barrier(), op(40).done());
        all.put(new AdminRequest.Init(), op(41).done());
        all.put(new AdminRequest.Recover("n2"), op(61).text("n2").done());
        all.put(
                new AdminRequest.AddNode(4, "10.0.0.4", 7004),
                op(42).i32(4).text("10.0.0.4").i32(7004).done());
        all.put(
                new AdminRequest.AddLearner(4, "10.0.0.4", 7004),
                op(56).i32(4).text("10.0.0.4").i32(7004).done());
        all.put(new AdminRequest.SendCredentials(), op(57).done());
        all.put(new AdminRequest.RemoveNode(4, false), op(43).i32(4).u8(0).done());
        all.put(new AdminRequest.RemoveNode(4, true), op(43).i32(4).u8(1).done());
        all.put(
                new AdminRequest.ReplaceNode(3, 4, "10.0.0.4", 7004),
                op(55).i32(3).i32(4).text("10.0.0.4").i32(7004).done());
        all.put(new AdminRequest.LogWait(true, 9), op(44).u8(1).i64(9).done());
        all.put(new AdminRequest.LogWait(false, 9), op(44).u8(0).i64(9).done());
        all.put(new AdminRequest.LogList(9, 5), op(46).i64(9).i32(5).done());
        all.put(
                new AdminRequest.CheckPort("db1", 7001),
                op(62).text("db1").i32(7001).done());
        all.put(new AdminRequest.Test(), op(47).done());
        all.put(new AdminRequest.SetDebug(true), op(48).u8(1).done());
        all.put(new AdminRequest.Transfer(2), op(49).i32(2).done());
        all.put(new AdminRequest.Snapshot(), op(50).done());
        all.put(new AdminRequest.Hash(8), op(51).i64(8).done());
        all.put(
                new AdminRequest.Backup(true, "/a/file"),
                op(52).u8(1).text("/a/file").done());
        all.put(new AdminRequest.BackupVerify("/a/file"), op(53).text("/a/file").done());
        all.put(new AdminRequest.Restore("/a/file"), op(54).text("/a/file").done());
        return all;
    }

    private static ByteBuffer op(int code, Fields body) {
        return op(code).raw(body.encode()).done();
    }

    private static Request transaction() {
        return new Request.Txn(
                List.of(
                        new Comparison(Comparison.Target.VERSION, Comparison.Relation.EQUAL, KEY, 1, null),
                        new Comparison(Comparison.Target.VALUE, Comparison.Relation.NOT_EQUAL, KEY, 0, VALUE),
                        new Comparison(Comparison.Target.LEASE, Comparison.Relation.LESS, KEY, 5, null)),
                List.of(
                        new Request.Put(KEY, VALUE, 0),
                        new Request.Range(SOME, 3, 0, true, true),
                        new Request.Delete(new KeyRange(bytes("other"), NONE))),
                List.of(new Request.Delete(SOME)));
    }

    private static ByteBuffer transactionBytes() {
        return op(3).u16(3)
                .u8(0)
                .u8(0)
                .text("key")
                .text("")
                .i64(1)
                .u8(3)
                .u8(3)
                .text("key")
                .text("")
                .text(SECRET)
                .u8(4)
                .u8(2)
                .text("key")
                .text("")
                .i64(5)
                .u16(3)
                .u8(1)
                .text("key")
                .text(SECRET)
                .i64(0)
                .u8(0)
                .u8(2)
                .text("key")
                .text("kez")
                .i64(3)
                .i64(0)
                .u8(3)
                .u8(3)
                .text("other")
                .text("")
                .u8(0)
                .u16(1)
                .u8(3)
                .text("key")
                .text("kez")
                .u8(0)
                .done();
    }

    /** How the last sample of an operation is shown. */
    static String describe(Op op) {
        return requests().keySet().stream()
                .filter(request -> request.op() == op && !(request instanceof Authorized))
                .reduce((first, second) -> second)
                .orElseThrow()
                .describe();
    }

    static WireWriter op(int code) {
        return new WireWriter().u8(1).u8(code);
    }

    static ByteBuffer bytes(String text) {
        return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    private static WireWriter range(String end) {
        return op(4).text("key").text(end);
    }
}
