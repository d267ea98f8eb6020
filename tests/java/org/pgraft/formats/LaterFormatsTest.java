package org.pgraft.formats;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.worker.engine.TestEngine.request;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.backup.BackupFacts;
import org.pgraft.consensus.backup.BackupFile;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.ratis.storage.Segments;
import org.pgraft.harness.Ports;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.node.runtime.Errors;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.LogPosition;
import org.pgraft.store.TestStore;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.worker.engine.EngineFixture;
import org.pgraft.worker.engine.TestEngine;

/** Files, log entries and messages of a later version are refused, and nothing is lost. */
final class LaterFormatsTest extends EngineFixture {
    private static final ByteBuffer UNKNOWN = request(99).done();
    private static final String FAILURE = "failure: ";

    @Test
    void when_the_committed_log_has_an_unknown_entry_then_the_engine_stops_and_can_start_again() throws Exception {
        TestEngine engine = SampleMember.engine(temp, SampleMember.CLUSTER, Ports.take());
        engines.add(engine.start());
        engine.init();
        engine.put("before", "1");
        SampleMember.stop(engine, temp);
        List<LogEntryProto> log = SampleMember.log(temp);
        writeLog(log, UNKNOWN);
        String output = startInAnotherProcess();
        assertTrue(output.contains(FAILURE + "log entry " + log.size() + " needs a later version of pgraft"), output);
        assertTrue(output.contains(" " + LaterVersionException.HINT + "\n"), output);

        // A later version would understand the entry.
        StringBuilder segments = new StringBuilder();
        for (Path file : DurableFile.list(SampleMember.firstSegment(temp).getParent())) {
            if (file.getFileName().toString().startsWith("log_")) {
                segments.append(Files.readString(file, StandardCharsets.ISO_8859_1));
                Files.delete(file);
            }
        }
        assertTrue(
                segments.indexOf(StandardCharsets.ISO_8859_1
                                .decode(batch(UNKNOWN))
                                .toString())
                        >= 0,
                "the entry stays");
        writeLog(log, request(1).text("after").text("2").i64(0).u8(0).done());
        engine.start();
        assertEquals(List.of("1", "2"), List.of(engine.get("before"), engine.get("after")));
        assertTrue(Files.exists(temp.resolve(SampleMember.DIRECTORY).resolve("store/1")), "the store was rebuilt");
    }

    @Test
    void when_the_leader_receives_unknown_messages_then_it_refuses_them_and_continues() throws Exception {
        int port = Ports.take();
        TestEngine engine = SampleMember.engine(temp, SampleMember.CLUSTER, port);
        engines.add(engine.start());
        engine.init();
        ByteBuffer put = request(1).text("forwarded").text("1").i64(0).u8(0).done();
        Answer answer = SampleMember.send(port, SampleMember.forward(1, put, UNKNOWN));
        assertEquals(Verdict.REFUSED, answer.verdict());
        assertEquals("request 99 is not supported by this node", answer.reason());
        byte[] unknownKind = SampleMember.forward(2, put);
        unknownKind[1] = 99;
        assertEquals(Verdict.REFUSED, SampleMember.send(port, unknownKind).verdict());
        ByteBuffer confirmation = request(Op.Log.CONFIRM_VERSION.code())
                .text(Formats.LATER.toString())
                .done();
        answer = SampleMember.send(port, SampleMember.forward(2, put, confirmation));
        assertEquals("not all members run pgraft " + Formats.LATER + "; one runs " + Version.CURRENT, answer.reason());
        assertNull(engine.get("forwarded"));

        assertEquals(
                Verdict.ANSWERED,
                SampleMember.send(port, SampleMember.forward(3, put)).verdict());
        assertEquals("1", engine.get("forwarded"));
        assertEquals(Optional.empty(), engine.engine().failure());
        SampleMember.stop(engine, temp);
        for (LogEntryProto entry : SampleMember.log(temp)) {
            if (entry.hasStateMachineLogEntry()) {
                ByteBuffer batch = entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer();
                assertFalse(Batch.decode(batch).requests().contains(UNKNOWN));
            }
        }
    }

    @Test
    void when_a_backup_has_a_later_store_then_it_is_refused_and_the_node_is_unchanged() throws Exception {
        Path store = temp.resolve("later");
        TestStore.create(store).close();
        TestStore.setVersion(store, Formats.LATER);
        Path file = temp.resolve("backup");
        BackupFacts facts = new BackupFacts("old", 1, new LogPosition(1, 1), 1, 0, 0);
        BackupFile.write(file, facts, DetachedStore.file(store), () -> false);
        byte[] before = Files.readAllBytes(file);
        TestEngine engine = SampleMember.engine(temp, "new", Ports.take());
        engines.add(engine.start());
        for (Op op : List.of(Op.Local.BACKUP_VERIFY, Op.Local.RESTORE)) {
            Failure failure = assertThrows(
                            PgraftException.class,
                            () -> engine.call(request(op.code()).text(file.toString())))
                    .failure();
            assertEquals(SqlState.NOT_SUPPORTED, failure.sqlState());
            assertEquals(Formats.needsLater("the store"), failure.message());
        }
        assertArrayEquals(before, Files.readAllBytes(file));
        assertEquals(Phase.WAITING, engine.engine().status().phase());
    }

    @Test
    void when_the_identity_has_a_later_version_then_the_tool_refuses_it() throws Exception {
        String text = "version=" + Formats.LATER + "\nmember=true\nnode_id=1\n";
        Path identity = Files.writeString(temp.resolve("identity"), text);
        Path marker = Files.writeString(temp.resolve("pgraft.identity"), text);
        NodeFiles files = new NodeFiles(temp, temp);
        assertEquals(
                Formats.needsLater("file \"" + identity + "\""),
                assertThrows(LaterVersionException.class, files::isMember).getMessage());
        assertEquals(
                Formats.needsLater("file \"" + marker + "\""),
                assertThrows(LaterVersionException.class, files::hasMemberData).getMessage());
    }

    @Test
    void when_a_removed_member_has_a_later_version_then_it_keeps_its_files() throws Exception {
        TestEngine engine = SampleMember.engine(temp, SampleMember.CLUSTER, Ports.take());
        engines.add(engine.start());
        engine.init();
        SampleMember.stop(engine, temp);
        Path directory = temp.resolve(SampleMember.DIRECTORY);
        Path identity = Files.writeString(directory.resolve("identity"), "version=" + Formats.LATER);
        Files.createFile(directory.resolve("removed"));
        assertEquals(
                Formats.needsLater("file \"" + identity + "\""),
                assertThrows(EngineException.class, engine::start).getMessage());
        assertTrue(Files.exists(identity) && Files.exists(SampleMember.firstSegment(temp)));
    }

    @Test
    void when_a_recovery_finds_data_of_a_later_version_then_the_error_does_not_blame_the_disk() {
        LaterVersionException later = new LaterVersionException("log entry 7 needs a later version of pgraft");
        assertEquals(
                new Failure(SqlState.NOT_SUPPORTED, later.getMessage(), "", LaterVersionException.HINT),
                Errors.file(new IOException(later)));
    }

    /** After a failure, Ratis does not always end its threads and release its lock. A real worker exits then. */
    private String startInAnotherProcess() throws Exception {
        List<String> command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java"));
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        System.getProperties().stringPropertyNames().stream()
                .filter(name -> name.startsWith("lmdbjava.") || name.startsWith("slf4j."))
                .forEach(name -> command.add("-D" + name + "=" + System.getProperty(name)));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), FailingStart.class.getName()));
        command.addAll(List.of(temp.toString(), Integer.toString(Ports.take())));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertEquals(0, process.waitFor(), output);
        return output;
    }

    /** Starts the engine in a directory, and prints why it fails. */
    static final class FailingStart {
        private FailingStart() {}

        @SuppressWarnings("SystemOut") // the test reads the output
        public static void main(String[] arguments) throws Exception {
            TestEngine engine =
                    SampleMember.engine(Path.of(arguments[0]), SampleMember.CLUSTER, Integer.parseInt(arguments[1]));
            try {
                engine.start();
                TestEngine.await("the failure", () -> engine.engine().failure().isPresent());
                throw engine.engine().failure().orElseThrow();
            } catch (EngineException e) {
                engine.stop();
                System.out.println(FAILURE + e.getMessage() + " " + e.hint());
                Runtime.getRuntime().halt(0);
            } catch (AssertionError | RuntimeException e) {
                System.out.println(e);
                Runtime.getRuntime().halt(1);
            }
        }
    }

    private static ByteBuffer batch(ByteBuffer request) {
        return new Batch(9, 1, 1, 0, List.of(request)).encode();
    }

    /** Writes the log with one more entry. The only member commits it at its next start. */
    private void writeLog(List<LogEntryProto> log, ByteBuffer request) throws IOException {
        List<LogEntryProto> entries = new ArrayList<>(log);
        entries.add(LogEntryProto.newBuilder()
                .setTerm(log.getLast().getTerm())
                .setIndex(log.size())
                .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                        .setClientId(ClientId.randomId().toByteString())
                        .setLogData(ByteString.copyFrom(batch(request))))
                .build());
        Files.write(SampleMember.firstSegment(temp), Segments.of(entries));
    }
}
