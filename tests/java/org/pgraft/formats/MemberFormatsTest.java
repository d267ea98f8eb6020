package org.pgraft.formats;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.worker.engine.TestEngine.request;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.harness.Ports;
import org.pgraft.node.protocol.Authorized;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.shared.version.Version;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.TestStore;
import org.pgraft.store.TtlLease;
import org.pgraft.store.VersionedRecord;
import org.pgraft.store.Wire;
import org.pgraft.worker.engine.EngineFixture;
import org.pgraft.worker.engine.TestEngine;

/** This build reads the committed member directories and backups of all versions. */
final class MemberFormatsTest extends EngineFixture {
    private static final String PAGE_SIZE = "4096";

    private interface Calls {
        ByteBuffer call(WireWriter request) throws Exception;
    }

    @ParameterizedTest(name = "rebuilt: {0}")
    @ValueSource(booleans = {false, true})
    void when_an_engine_starts_with_a_committed_directory_then_it_has_its_content(boolean rebuilt) throws Exception {
        assumeSamePageSize();
        for (Path sample : samples()) {
            Path root = Formats.unzip(sample.resolve("member.zip"), temp);
            Path stores = root.resolve(SampleMember.DIRECTORY).resolve("store");
            if (rebuilt) {
                Files.delete(stores.resolve("mark"));
            }
            TestEngine engine = start(root, SampleMember.CLUSTER);
            assertKeys(engine::call, 13);
            assertHistory(engine::call);
            assertLeases(engine);
            assertGrants(engine::call);
            engines.remove(engine);
            SampleMember.stop(engine, root);
            assertEquals(!rebuilt, Files.exists(stores.resolve("1")));
            try (Store store = DetachedStore.open(stores.resolve(rebuilt ? "2" : "1"))) {
                assertRecords(store, sample);
            }
        }
    }

    @Test
    void when_a_committed_backup_is_restored_then_the_new_cluster_has_its_content() throws Exception {
        assumeSamePageSize();
        for (Path sample : samples()) {
            Path file = Formats.unzip(sample.resolve("backup.zip"), temp).resolve("backup");
            TestEngine engine = start(Files.createTempDirectory(temp, "new"), "new");
            engine.call(request(54).text(file.toString()));
            assertKeys(engine::call, 13 + DetachedStore.REVISIONS_SKIPPED);
            assertGrants(engine::call);
        }
    }

    @Test
    void when_a_committed_log_is_applied_to_an_empty_store_then_it_gives_the_content() throws Exception {
        for (Path sample : samples()) {
            try (TestStore store = TestStore.create(Files.createTempDirectory(temp, "store"))) {
                replay(sample, store.store);
                assertRecords(store.store, sample);
                Calls ranges = request -> Responses.body(store.store.range(Requests.decode(request.done())));
                assertKeys(ranges, 13);
                assertHistory(ranges);
            }
        }
    }

    /** The sessions of an older member read these bytes, and cannot skip a new field. */
    @Test
    void when_a_committed_log_is_applied_then_the_responses_have_the_committed_bytes() throws Exception {
        List<Path> members = samples();
        Formats.Step write = directory -> Files.write(directory.resolve("bytes.txt"), responses(members.getLast()));
        for (Path sample : Formats.versions("responses", temp, write)) {
            assertIterableEquals(
                    Files.readAllLines(sample.resolve("bytes.txt")), responses(sample.resolveSibling("member")));
        }
    }

    @Test
    void when_an_operation_is_written_to_the_log_then_a_committed_log_has_it() throws Exception {
        Set<Op> missing = new HashSet<>(List.of(Op.Log.values()));
        for (Path sample : samples()) {
            for (LogEntryProto entry : log(sample)) {
                requests(entry).forEach(request -> missing.remove(request.op()));
            }
        }
        assertEquals(Set.of(), missing, "add them to SampleMember; see tests/formats/README.md");
    }

    private List<Path> samples() throws Exception {
        return Formats.versions("member", temp, SampleMember::write);
    }

    private static void assumeSamePageSize() throws Exception {
        Process getconf = new ProcessBuilder("getconf", "PAGESIZE").start();
        String size = new String(getconf.getInputStream().readAllBytes(), StandardCharsets.US_ASCII).strip();
        assertEquals(0, getconf.waitFor());
        assumeTrue(size.equals(PAGE_SIZE), "the LMDB samples have pages of " + PAGE_SIZE + " bytes, not " + size);
    }

    private TestEngine start(Path root, String cluster) throws Exception {
        TestEngine engine = SampleMember.engine(root, cluster, Ports.take()).start();
        engines.add(engine);
        return engine;
    }

    private List<LogEntryProto> log(Path sample) throws IOException {
        return SampleMember.log(Formats.unzip(sample.resolve("member.zip"), temp));
    }

    private static ByteBuffer batch(LogEntryProto entry) {
        return entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer();
    }

    private static List<Request> requests(LogEntryProto entry) throws PgraftException {
        return entry.hasStateMachineLogEntry() ? Batch.decode(batch(entry)).decodeRequests() : List.of();
    }

    private List<String> responses(Path sample) throws Exception {
        try (TestStore store = TestStore.create(Files.createTempDirectory(temp, "store"))) {
            List<String> lines = replay(sample, store.store);
            lines.add("range " + hex(store.store.range(Requests.decode(all(0).done()))));
            lines.add("lease_keys " + hex(store.store.leaseKeys(1)));
            lines.add("hash " + hex(store.store.hash(0)));
            return lines;
        }
    }

    /** Returns the responses. */
    private List<String> replay(Path sample, Store store) throws Exception {
        List<String> lines = new ArrayList<>();
        for (LogEntryProto entry : log(sample)) {
            if (entry.hasStateMachineLogEntry()) {
                Iterator<Request> requests = requests(entry).iterator();
                store.apply(entry.getTerm(), entry.getIndex(), batch(entry))
                        .orElseThrow()
                        .responses()
                        .forEach(response -> lines.add(requests.next().type() + " " + hex(response)));
            } else {
                store.advance(entry.getTerm(), entry.getIndex());
            }
        }
        return lines;
    }

    private static String hex(ByteBuffer bytes) {
        return HexFormat.of().formatHex(ByteString.copyFrom(bytes.duplicate()).toByteArray());
    }

    private static WireWriter all(long revision) {
        ByteBuffer range =
                request(4).text("").text(Wire.ALL).i64(0).i64(revision).u8(0).done();
        return request(11).i64(Authorized.EXEMPT).raw(range);
    }

    /** Returns the current revision, and for each key: value, first and last revision, version and lease. */
    private static List<String> keys(Calls calls, long revision) throws Exception {
        WireReader in = new WireReader(calls.call(all(revision)), "range");
        List<String> lines = new ArrayList<>(List.of("revision " + in.i64()));
        in.i64();
        in.u8();
        for (int left = in.i32(); left > 0; left--) {
            lines.add(in.text() + "=" + in.text() + " " + in.i64() + " " + in.i64() + " " + in.i64() + " " + in.i64());
        }
        return lines;
    }

    private static void assertKeys(Calls calls, long revision) throws Exception {
        assertEquals(
                List.of("revision " + revision, "a=two 4 5 2 0", "b=ä 13 13 1 0", "leased=four 7 7 1 1"),
                keys(calls, 0));
    }

    private static void assertHistory(Calls calls) throws Exception {
        assertEquals(List.of("revision 13", "a=one 4 4 1 0"), keys(calls, 4));
        assertEquals(
                List.of(
                        "revision 13",
                        "a=two 4 5 2 0",
                        "expired=six 9 9 1 3",
                        "leased=four 7 7 1 1",
                        "revoked=five 8 8 1 2"),
                keys(calls, 10));
        assertTrue(assertThrows(PgraftException.class, () -> keys(calls, 3))
                .getMessage()
                .contains("compacted"));
    }

    private static void assertLeases(TestEngine engine) throws Exception {
        WireReader list = new WireReader(engine.call(request(31)), "leases");
        assertEquals(List.of(1, 1L, SampleMember.TTL), List.of(list.i32(), list.i64(), list.i64()));
        assertTrue(list.i64() > 0, "the remaining time");
        assertEquals(List.of(1, SampleMember.TIME), List.of(list.i32(), list.i64()));
        assertEquals(
                new WireWriter().i32(1).text("leased").done(),
                engine.call(request(32).i64(1)));
    }

    /** Only C reads grants. But a request reports whether it has changed one. */
    private static void assertGrants(Calls calls) throws Exception {
        assertEquals(0, calls.call(request(14).u8(1)).get(), "the grants are enforced");
        assertEquals(0, calls.call(request(12).text("app").text("a").u8(1)).get(), "app may read");
        assertEquals(1, calls.call(request(12).text("app").text("a").u8(2)).get(), "app may not write");
    }

    private static void assertRecords(Store store, Path sample) throws Exception {
        assertEquals(Version.parse(sample.getParent().getFileName().toString()), store.version());
        assertEquals(List.of(new TtlLease(1, SampleMember.TTL, SampleMember.TIME, 1)), List.copyOf(store.ttlLeases()));
        assertEquals(256L << 20, store.stats().quota());
        assertEquals(1, store.lease().orElseThrow().node());
        assertFalse(store.member(1).orElseThrow().removed());
        MemberRecord removed = store.member(2).orElseThrow();
        assertEquals(List.of("db2.example", 7002, true), List.of(removed.host(), removed.port(), removed.removed()));
        assertEquals(
                new VersionedRecord(1, Messages.encode(SampleMember.CONFIGURATION.toBuilder())), store.configuration());
        // MessageFormatsTest checks each field of this state.
        String state = Files.readAllLines(sample.resolveSibling("messages").resolve("bytes.txt")).stream()
                .filter(line -> line.startsWith("FailoverState "))
                .findAny()
                .orElseThrow();
        assertEquals(1, store.failover().version());
        assertEquals(
                FailoverState.decode(ByteBuffer.wrap(HexFormat.of().parseHex(state.split(" ")[1]))),
                FailoverState.decode(store.failover().state()));
    }
}
