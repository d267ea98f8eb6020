package org.pgraft.node.protocol;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.lostmajority.Survivor;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.formats.Formats;
import org.pgraft.node.protocol.MessagesTest.Decoder;
import org.pgraft.node.protocol.MessagesTest.Sample;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.LogPosition;

/** This build decodes the committed requests, responses and peer messages of all versions. */
public final class MessageFormatsTest {
    private static final String BYTES = "bytes.txt";
    private static final String CONTENTS = "contents.txt";
    private static final UUID CLUSTER = new UUID(0x0123456789abcdefL, 0xfedcba9876543210L);

    /** What this build would write. Further samples with the same name get the suffix {@code #2}, and so on. */
    private final Map<String, Sample> current = new LinkedHashMap<>();

    @TempDir
    Path temp;

    @Test
    void when_a_committed_message_is_decoded_then_it_has_the_committed_content() throws Exception {
        collect();
        Formats.check("messages", temp, this::write, directory -> {
            Map<String, List<String>> contents = contents(directory);
            assertEquals(contents.keySet(), bytes(directory).keySet());
            for (Map.Entry<String, ByteBuffer> message : bytes(directory).entrySet()) {
                String name = message.getKey();
                Sample reader = current.get(name.replaceFirst("#.*", ""));
                assertNotNull(reader, "nothing reads " + name);
                List<String> found =
                        Contents.of(assertDoesNotThrow(() -> reader.decoder().decode(message.getValue()), name));
                List<String> missing = new ArrayList<>(contents.get(name));
                assertFalse(missing.isEmpty(), name);
                missing.removeAll(found);
                assertEquals(List.of(), missing, () -> name + " was decoded as " + found);
            }
        });
    }

    @Test
    void when_an_operation_or_a_message_exists_then_it_has_a_committed_sample() throws Exception {
        collect();
        Set<String> missing = new TreeSet<>(current.keySet());
        missing.removeIf(name -> name.contains("#"));
        Requests.OPS.forEach(op -> missing.add("request." + op.type()));
        for (Path directory : Formats.versions("messages", temp, this::write)) {
            missing.removeAll(bytes(directory).keySet());
        }
        assertEquals(Set.of(), missing, "see tests/formats/README.md");
    }

    /** A failover state with all of its parts. */
    public static ByteBuffer failoverState() throws Exception {
        return new MessagesTest()
                .samples().stream()
                        .filter(sample -> sample.value() instanceof FailoverState)
                        .findFirst()
                        .orElseThrow()
                        .bytes();
    }

    private void collect() throws Exception {
        Samples.requests().forEach(this::addRequest);
        // This enum is sent as its ordinal.
        for (FailoverRequest.Kind kind : FailoverRequest.Kind.values()) {
            addRequest(
                    new FailoverRequest.Order(kind, "", false),
                    Samples.op(36).u8(kind.ordinal()).text("").u8(0).done());
        }
        for (Sample sample : new MessagesTest().samples()) {
            Object value = sample.value();
            if (!(value instanceof Request)) {
                current.put(
                        value instanceof Map ? "Announcement" : value.getClass().getSimpleName(), sample);
            }
        }
        Survivor survivor = new Survivor(
                2,
                true,
                Set.of(1, 2),
                List.of(Set.of(2)),
                new LogPosition(3, 4),
                5,
                new WalEnd(6, 7),
                8,
                "none",
                true,
                true,
                new ArchivedWal(ArchivedWal.Kind.FILES, 9, "first", "last"));
        add("Survivor", survivor, survivor.encode(), Survivor::decode);
        for (MessageLite message : Protos.topLevel()) {
            String name = message.getClass().getSimpleName();
            Decoder decoder = bytes -> Messages.decode(bytes, message.getParserForType(), name);
            add(name, message, Messages.encode(message.toBuilder()), decoder);
        }
        Batch batch = new Batch(1, 2, 3, 4, List.of(bytesOf("request.put"), bytesOf("request.delete")));
        add("Batch", batch, batch.encode(), Batch::decode);
        addResponses();
        addPeerMessages();
    }

    private void addResponses() {
        Failure failure = new Failure(SqlState.WRONG_STATE, "message", "Detail.", "Hint.");
        add("response.error", failure, Responses.error(failure), Responses::failure);
        add(
                "response.rows",
                List.of(Map.of("name", "n1", "lag", "7"), Map.of()),
                NamedRow.response(
                        List.of(new NamedRow().text("name", "n1").count("lag", 7), new NamedRow().count("lag", -1))),
                NamedRow::decodeAll);
        BatchResult result = new BatchResult(1, 2, List.of(Responses.number(3), Responses.error(failure)));
        add("BatchResult", result, result.encode(), BatchResult::decode);
    }

    private void addPeerMessages() {
        for (PeerMessage.Kind kind : PeerMessage.Kind.values()) {
            PeerMessage message = new PeerMessage(kind, CLUSTER, 3, body(kind));
            add(
                    "peer." + kind,
                    message,
                    ByteBuffer.wrap(message.encode()),
                    bytes -> assertDoesNotThrow(() -> PeerMessage.decode(bytes.array())));
        }
        for (Verdict verdict : Verdict.values()) {
            Answer answer = verdict == Verdict.REFUSED ? Answer.refused("reason") : Answer.of(verdict);
            add(
                    "answer." + verdict,
                    answer,
                    ByteBuffer.wrap(answer.encode()),
                    bytes -> assertDoesNotThrow(() -> Answer.decode(bytes.array())));
        }
    }

    private ByteBuffer body(PeerMessage.Kind kind) {
        return switch (kind) {
            case HELLO -> bytesOf("HelloProto");
            case JOIN -> bytesOf("JoinProto");
            case FORWARD -> bytesOf("Batch");
            case EXECUTE -> bytesOf("request.range");
            case MEMBERS -> bytesOf("Announcement");
            case CONFIG -> bytesOf("ConfigQuestionProto");
            case CATALOG -> bytesOf("CatalogRequestProto");
            case BUFFERS -> bytesOf("BuffersRequestProto");
            case GENERATION -> bytesOf("GenerationProto");
            case RECOVER -> bytesOf("RecoverProto");
            case ADDRESSES -> bytesOf("AddressesProto");
            case SURVIVOR -> bytesOf("SurveyProto");
            case LEASE, SLOW_DISK -> ByteBuffer.allocate(0);
            // Only the header. The body is the file "shared", or is defined by Ratis.
            case CREDENTIALS, VOTE, SNAPSHOT, START_ELECTION -> ByteBuffer.allocate(0);
        };
    }

    private ByteBuffer bytesOf(String name) {
        return current.get(name).bytes();
    }

    private void addRequest(Request request, ByteBuffer bytes) {
        add(
                "request." + (request instanceof Authorized ? "envelope" : request.type()),
                request,
                bytes,
                Requests::decode);
    }

    private void add(String name, Object value, ByteBuffer bytes, Decoder decoder) {
        String free = name;
        for (int number = 2; current.containsKey(free); number++) {
            free = name + "#" + number;
        }
        current.put(free, new Sample(value, bytes, decoder));
    }

    /** The content is that of the original value, so that it does not depend on a decoder. */
    private void write(Path directory) throws Exception {
        List<String> bytes = new ArrayList<>();
        List<String> contents = new ArrayList<>();
        for (Map.Entry<String, Sample> sample : current.entrySet()) {
            bytes.add(sample.getKey() + " " + Contents.hex(sample.getValue().bytes()));
            contents.add(sample.getKey());
            Contents.of(sample.getValue().value()).forEach(line -> contents.add("  " + line));
        }
        Files.write(directory.resolve(BYTES), bytes);
        Files.write(directory.resolve(CONTENTS), contents);
    }

    private static Map<String, ByteBuffer> bytes(Path directory) throws IOException {
        Map<String, ByteBuffer> all = new LinkedHashMap<>();
        for (String line : Files.readAllLines(directory.resolve(BYTES))) {
            String[] words = line.split(" ");
            all.put(words[0], ByteBuffer.wrap(HexFormat.of().parseHex(words[1])));
        }
        return all;
    }

    private static Map<String, List<String>> contents(Path directory) throws IOException {
        Map<String, List<String>> all = new LinkedHashMap<>();
        for (String block : Files.readString(directory.resolve(CONTENTS)).split("\n(?! )")) {
            List<String> lines = block.lines().map(String::stripLeading).toList();
            all.put(lines.get(0), lines.subList(1, lines.size()));
        }
        return all;
    }
}
