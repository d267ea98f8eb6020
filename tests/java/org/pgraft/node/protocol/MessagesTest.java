package org.pgraft.node.protocol;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.bootstrap.Handshake;
import org.pgraft.consensus.peer.ClusterStatus;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverReport;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.PreviousGeneration;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.RollingRestart;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Candidacy;
import org.pgraft.database.rules.ServerReport.Data;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Flushed;
import org.pgraft.database.rules.ServerReport.Member;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.proto.PeerProtos.ClusterStatusProto;
import org.pgraft.node.proto.PeerProtos.MemberStatusProto;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.shared.version.Version;

/** The protobuf messages: complete, from a later version, and malformed. */
final class MessagesTest {
    interface Decoder {
        Object decode(ByteBuffer bytes) throws PgraftException;
    }

    record Sample(Object value, ByteBuffer bytes, Decoder decoder) {}

    private final Random random = new Random(1);

    @Test
    void when_a_message_is_decoded_then_it_is_what_was_sent() throws Exception {
        // Enough rounds for each constant of each enum.
        for (int round = 0; round < 200; round++) {
            for (Sample sample : samples()) {
                assertEquals(sample.value(), sample.decoder().decode(sample.bytes()));
            }
        }
    }

    @Test
    void when_a_later_version_adds_fields_then_they_are_ignored_except_in_the_log() throws Exception {
        for (Sample sample : samples()) {
            final ByteBuffer later = new Fields().unknown().after(sample.bytes());
            if (sample.value() instanceof Request request && request.op() instanceof Op.Log) {
                assertThrows(PgraftException.class, () -> sample.decoder().decode(later));
            } else {
                assertEquals(sample.value(), sample.decoder().decode(later));
            }
        }
    }

    @Test
    void when_a_later_version_reports_another_health_then_it_is_unknown() throws Exception {
        final Fields member = new Fields()
                .number(MemberStatusProto.NODE_FIELD_NUMBER, 1)
                .number(MemberStatusProto.HEALTH_FIELD_NUMBER, 100);
        final Fields status = new Fields().message(ClusterStatusProto.MEMBERS_FIELD_NUMBER, member);

        assertEquals(
                Health.UNKNOWN,
                ClusterStatus.decode(status.encode()).members().get(0).health());
    }

    @Test
    void when_a_message_is_truncated_or_followed_by_bytes_then_it_is_malformed() throws Exception {
        for (Sample sample : samples()) {
            for (int length = 1; length < sample.bytes().remaining(); length++) {
                assertMalformed(sample.decoder(), sample.bytes().slice(0, length));
            }
            assertMalformed(
                    sample.decoder(), new WireWriter().raw(sample.bytes()).u8(0).done());
        }
    }

    @Test
    void when_bytes_of_a_message_are_changed_then_it_is_decoded_or_malformed() throws Exception {
        for (Sample sample : samples()) {
            for (int round = 0; round < 3000; round++) {
                final ByteBuffer changed = new WireWriter().raw(sample.bytes()).done();
                for (int left = random.nextInt(3); left >= 0; left--) {
                    changed.put(random.nextInt(changed.limit()), (byte) random.nextInt());
                }
                try {
                    sample.decoder().decode(changed);
                } catch (PgraftException e) {
                    // The second one is for a field that a log entry does not have.
                    assertTrue(Set.of(SqlState.PROTOCOL_VIOLATION, SqlState.NOT_SUPPORTED)
                            .contains(e.failure().sqlState()));
                }
            }
        }
    }

    @Test
    void when_a_required_field_is_missing_then_the_message_is_malformed() {
        final ByteBuffer empty = new Fields().encode();
        assertMalformed(FailoverState::decode, empty);
        assertMalformed(FailoverReport::decode, empty);
        assertMalformed(LeaderView::decode, empty);
        assertMalformed(Handshake::decode, empty);
        assertMalformed(
                KnownPeers::announced, new Fields().message(1, new Fields()).encode());
    }

    @Test
    void when_a_message_is_nested_too_deeply_then_it_is_malformed() throws Exception {
        final byte[] groups = new byte[Messages.BYTES_MAX];
        // Each byte starts a group with the field number 15.
        Arrays.fill(groups, (byte) (15 << 3 | 3));
        for (Sample sample : samples()) {
            assertMalformed(
                    sample.decoder(),
                    new WireWriter().bytes(ByteBuffer.wrap(groups)).done());
        }
    }

    @Test
    void when_a_message_is_too_long_then_it_is_malformed_unless_it_is_stored() throws Exception {
        final Fields padding = new Fields().text(1000, "x".repeat(Messages.BYTES_MAX));
        assertMalformed(LeaderView::decode, padding.after(LeaderView.NONE.encode()));
        assertEquals(FailoverState.INITIAL, FailoverState.decode(padding.after(FailoverState.INITIAL.encode())));
    }

    @Test
    void when_an_obstacle_is_very_long_then_the_leader_receives_its_beginning() throws Exception {
        final String text = Character.toString(0x1F418).repeat(Messages.BYTES_MAX);
        final ServerReport server = server().withCondition(new Condition(ServerState.FAILED, new Obstacle(text, text)));

        final FailoverReport received = FailoverReport.decode(new FailoverReport(server, false, 0, flushed()).encode());
        final String cause = received.server().condition().obstacle().cause();
        assertTrue(!cause.isEmpty() && text.startsWith(cause));
    }

    private static void assertMalformed(Decoder decoder, ByteBuffer bytes) {
        final PgraftException error = assertThrows(PgraftException.class, () -> decoder.decode(bytes));
        assertEquals(SqlState.PROTOCOL_VIOLATION, error.failure().sqlState());
    }

    /** All values are random, so that a forgotten or exchanged field is detected. */
    List<Sample> samples() throws Exception {
        final FailoverState state = state();
        final FailoverReport report = new FailoverReport(server(), flag(), number(), flushed());
        final LeaderView view = view();
        final ClusterStatus status = new ClusterStatus(List.of(member(), member()), view.encode());
        final Handshake handshake =
                new Handshake(id(), flag(), flag(), maybe(new KnownDirectory(uuid(), number(), flag())), maybe(uuid()));
        final byte[] announcement =
                KnownPeers.announcement(uuid(), 1, Map.of(2, InetSocketAddress.createUnresolved("host", 7002)));
        final List<Sample> all = new ArrayList<>(List.of(
                new Sample(state, state.encode(), FailoverState::decode),
                new Sample(report, report.encode(), FailoverReport::decode),
                new Sample(view, view.encode(), LeaderView::decode),
                new Sample(status, status.encode(), ClusterStatus::decode),
                new Sample(handshake, handshake.encode(), Handshake::decode),
                new Sample(
                        Map.of(2, "host:7002"), PeerMessage.decode(announcement).body(), KnownPeers::announced)));
        all.add(body(new Request.NodeStart(id(), uuid(), number(), number(), text(), id(), text(), new Version(id()))));
        all.add(body(new Request.NodeRemoved(id(), text(), id())));
        all.add(body(new Request.Acquire(id(), number(), number())));
        all.add(body(new Request.Release(id(), number())));
        all.add(body(new StatusReport(id(), number(), number(), number(), number(), report.encode())));
        return all;
    }

    private static Sample body(Request request) {
        return new Sample(
                request,
                request.encode().position(2).slice(),
                body -> Requests.decode(Requests.header(request.op()).raw(body).done()));
    }

    private FailoverState state() {
        return new FailoverState(
                number(),
                number(),
                maybe(any(Reason.values())),
                text(),
                Set.of(new CommitQuorum(Set.of(1, 2, 3), 1), new CommitQuorum(Set.of(1), 0)),
                List.of(promotion(), promotion()),
                number(),
                number(),
                flag(),
                new Orders(
                        any(Orders.Mode.values()),
                        id(),
                        flag(),
                        Set.of(id()),
                        Set.of(id()),
                        new RollingRestart(
                                number() | 1,
                                flag(),
                                flag(),
                                Set.of(id()),
                                new RollingRestart.Prepared(number(), new WalEnd(number(), number())),
                                new RollingRestart.Turn(id(), number(), any(RollingRestart.Method.values())),
                                new RollingRestart.Result(Set.of(id()), Set.of(id()), id())),
                        cutover(),
                        new Sites(Map.of(7, text(), 8, text()), Set.of(8), text(), flag()),
                        new PreviousGeneration(number(), number() | 1, Map.of(id(), number()))),
                number(),
                new Origin(
                        number() | 1,
                        any(Cutover.Kind.values()),
                        number(),
                        data(),
                        text(),
                        id(),
                        id(),
                        Set.of(number())));
    }

    private Cutover cutover() {
        return new Cutover(
                number() | 1,
                any(Cutover.Kind.values()),
                Map.of(text(), text()),
                any(Cutover.Phase.values()),
                new Cutover.Roles(id(), id(), id(), Set.of(id())),
                Set.of(id()),
                List.of(new CutoverFinding(
                        id(), any(CutoverFinding.Level.values()), text(), text(), any(CutoverFinding.Code.values()))),
                number(),
                data());
    }

    private NewData data() {
        return new NewData(number(), number(), id(), end(), number());
    }

    private Promotion promotion() {
        return new Promotion(number(), id(), end(), number(), any(Reason.values()), number(), number(), number());
    }

    private ServerReport server() {
        final Map<Integer, Standby> standbys = Map.of(id(), new Standby(number(), number()));
        return new ServerReport(
                new Member(id(), text(), id()),
                new Data(number(), number(), any(UserData.values())),
                any(Role.values()),
                new Candidacy(number(), flag(), flag(), number(), new Replay(end(), any(Replay.Stall.values()))),
                end(),
                new Upstream(flag(), number()),
                new Serving(number(), number(), number(), flag(), standbys, any(Fault.values()), lacks()),
                new Condition(any(ServerState.values()), new Obstacle(text(), text())),
                new Flushed(
                        number(), flag(), new ArchivedWal(any(ArchivedWal.Kind.values()), number(), text(), text())),
                text());
    }

    private Lacks lacks() {
        return new Lacks(
                List.of(text()),
                id(),
                Preloads.parse("library" + id()),
                new LogicalSlots(id(), number(), id(), text(), flag()));
    }

    private LeaderView view() {
        return new LeaderView(
                number(),
                number(),
                flag(),
                number(),
                number(),
                new Obstacle(text(), text()),
                flag(),
                Map.of(id(), new LeaderView.Server(number(), flag(), flag(), flag(), id(), lacks(), text())),
                Map.of(
                        id(),
                        new LeaderView.LastingState(any(ServerState.values()), number(), any(ServerState.values()))),
                flushed());
    }

    private MemberStatus member() {
        return new MemberStatus(
                id(),
                text(),
                text(),
                id(),
                flag(),
                maybe(flag()).orElse(null),
                number(),
                number(),
                number(),
                number(),
                number(),
                number(),
                number(),
                any(Health.values()));
    }

    private FlushedWal flushed() {
        return new FlushedWal(Map.of(0, end(), 1, end()));
    }

    private WalEnd end() {
        return new WalEnd(number(), number());
    }

    private UUID uuid() {
        return new UUID(number(), number());
    }

    private String text() {
        return "ä" + id();
    }

    private long number() {
        return random.nextLong() >> random.nextInt(Long.SIZE);
    }

    private int id() {
        return random.nextInt();
    }

    private boolean flag() {
        return random.nextBoolean();
    }

    private <T> Optional<T> maybe(T value) {
        return flag() ? Optional.of(value) : Optional.empty();
    }

    private <T> T any(T[] values) {
        return values[random.nextInt(values.length)];
    }
}
