package org.pgraft.formats;

import static org.pgraft.worker.engine.TestEngine.request;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.util.SizeInBytes;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.harness.Await;
import org.pgraft.harness.Ports;
import org.pgraft.node.proto.ConfigProtos.ConfigChangeProto;
import org.pgraft.node.proto.ConfigProtos.ConfigurationProto;
import org.pgraft.node.proto.ConfigProtos.SettingProto;
import org.pgraft.node.protocol.Authorized;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.MessageFormatsTest;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.Version;
import org.pgraft.worker.engine.TestEngine;

/** Lets a real engine write a member directory and a backup. {@link MemberFormatsTest} has the expected content. */
final class SampleMember {
    static final String CLUSTER = "sample";
    static final String DIRECTORY = "pgdata1.pgraft";
    static final long TIME = 1_700_000_000_000L;
    static final long TTL = 3_600_000;
    static final ConfigurationProto CONFIGURATION = ConfigurationProto.newBuilder()
            .addSettings(SettingProto.newBuilder().setName("work_mem").setValue("8MB"))
            .addHistory(ConfigChangeProto.newBuilder()
                    .setVersion(1)
                    .setAtMillis(TIME)
                    .setRole("ann")
                    .addBefore(SettingProto.newBuilder().setName("work_mem")))
            .build();

    private SampleMember() {}

    /** The only member of a cluster. It is not started. */
    static TestEngine engine(Path root, String cluster, int port) throws IOException {
        return new TestEngine(
                root,
                1,
                "node_id=1",
                "port=" + port,
                "cluster_id=" + cluster,
                "election_timeout=200",
                "heartbeat_interval=20");
    }

    /** Also waits for Ratis, which can still truncate the log after the engine has stopped. */
    static void stop(TestEngine engine, Path root) throws Exception {
        engine.stop();
        TestEngine.await("Ratis to release its directory", () -> !isLocked(lock(root)));
    }

    private static boolean isLocked(Path file) {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            return channel.tryLock() == null;
        } catch (OverlappingFileLockException e) {
            return true;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Path lock(Path root) {
        return group(root).resolve("in_use.lock");
    }

    static Path group(Path root) {
        return root.resolve(DIRECTORY).resolve("raft/" + RaftGroup.idOf(CLUSTER));
    }

    /** Sends a message as node 1 would. Repeats it if the lease has expired on a slow machine. */
    static Answer send(int port, byte[] message) throws Exception {
        try (PeerClients clients = new PeerClients(Optional.empty())) {
            InetSocketAddress address = new InetSocketAddress("127.0.0.1", port);
            return Await.value(
                    "a response of the leader",
                    () -> Answer.decode(clients.callWhenReachable(address, message, TimeUnit.MINUTES.toNanos(1))
                            .get()),
                    answer -> answer.verdict() == Verdict.ANSWERED || answer.verdict() == Verdict.REFUSED);
        }
    }

    static byte[] forward(long seq, ByteBuffer... requests) {
        Batch batch = new Batch(9, 1, seq, TIME, List.of(requests));
        return new PeerMessage(PeerMessage.Kind.FORWARD, RaftGroup.idOf(CLUSTER), 1, batch.encode()).encode();
    }

    static Path firstSegment(Path root) {
        return group(root).resolve("current/log_inprogress_0");
    }

    /** The entries of a log that has only one segment. */
    static List<LogEntryProto> log(Path root) throws IOException {
        List<LogEntryProto> entries = new ArrayList<>();
        LogSegment.readSegmentFile(
                firstSegment(root).toFile(),
                LogSegmentPath.matchLogSegment(firstSegment(root)).getStartEnd(),
                SizeInBytes.ONE_MB,
                CorruptionPolicy.EXCEPTION,
                null,
                entries::add);
        return entries;
    }

    static void write(Path sample) throws Exception {
        Path root = Files.createDirectory(sample.resolve("member"));
        Path backup = Files.createDirectory(sample.resolve("backup"));
        int port = Ports.take();
        TestEngine engine = engine(root, CLUSTER, port).start();
        try {
            engine.init();
            engine.put("first", "waits for the registration");
            List<ByteBuffer> requests = requests(engine.engine().status().term());
            // Only a peer can send all kinds of entries, and with a fixed time.
            for (int seq = 0; seq < requests.size(); seq++) {
                Responses.require(BatchResult.decode(
                                send(port, forward(seq + 1, requests.get(seq))).body())
                        .responses()
                        .get(0));
                if (seq == requests.size() - 8) {
                    engine.snapshot();
                }
            }
            engine.call(request(52).u8(1).text(backup.resolve("backup").toString()));
        } finally {
            stop(engine, root);
        }
        Files.deleteIfExists(lock(root));
        Files.deleteIfExists(root.resolve(DIRECTORY).resolve("reserve"));
        // These two describe the machine, and are not used after a clean shutdown.
        Path mark = root.resolve(DIRECTORY).resolve("store/mark");
        Files.writeString(mark, Files.readString(mark).replaceAll("(?m)^(boot|mount)=.*", "$1=sample"));
        for (Path directory : List.of(root, backup)) {
            Formats.zip(directory, sample.resolve(directory.getFileName() + ".zip"));
            DurableFile.delete(directory);
        }
    }

    /** The comments are the revisions. The last seven requests follow the snapshot. */
    private static List<ByteBuffer> requests(long term) throws Exception {
        return List.of(
                request(6).done(), // 3
                put("a", "one", 0), // 4
                put("a", "two", 0), // 5
                put("deleted", "three", 0), // 6
                request(7).i64(TTL).done(),
                request(7).i64(TTL).done(),
                request(7).i64(TTL).done(),
                put("leased", "four", 1), // 7
                put("revoked", "five", 2), // 8
                put("expired", "six", 3), // 9
                request(5).i64(4).done(),
                request(10).i64(term).text("appended").done(),
                request(12).text("app").text("a").u8(GrantRequest.ALL).done(),
                request(15).text(Version.CURRENT.toString()).done(),
                new Request.SetQuota(256L << 20).encode(),
                new Request.NodeRemoved(2, "db2.example", 7002).encode(),
                ReplaceRecord.failover(1, MessageFormatsTest.failoverState()).encode(),
                ReplaceRecord.config(1, Messages.encode(CONFIGURATION.toBuilder()))
                        .encode(),
                request(2).text("deleted").text("").u8(0).done(), // 10
                request(8).i64(2).done(), // 11
                new LeaseRequest.Expire(term, List.of(3L)).encode(), // 12
                transaction(), // 13
                request(13).text("app").text("a").u8(GrantRequest.WRITE).done(),
                request(14).u8(1).done(),
                new Request.Release(1, term).encode());
    }

    private static ByteBuffer put(String key, String value, long lease) {
        return request(1).text(key).text(value).i64(lease).u8(0).done();
    }

    /** If "a" has version 2, puts "b", and reads "a". */
    private static ByteBuffer transaction() {
        WireWriter out = request(11).i64(Authorized.EXEMPT).raw(request(3).done());
        out.u16(1).u8(0).u8(0).text("a").text("").i64(2);
        out.u16(2).u8(1).text("b").text("ä").i64(0).u8(0);
        out.u8(2).text("a").text("").i64(0).i64(0).u8(0);
        return out.u16(0).done();
    }
}
