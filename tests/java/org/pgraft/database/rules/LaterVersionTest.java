package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.LeaderView.LastingState;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.proto.FailoverProtos.FailoverReportProto;
import org.pgraft.node.proto.FailoverProtos.ServerReportProto;
import org.pgraft.node.proto.FailoverProtos.ServingProto;
import org.pgraft.node.protocol.Fields;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;

/**
 * During an upgrade, members of a later version can report states that this one does not know. It shows them as
 * unknown.
 */
final class LaterVersionTest {
    /** Replaces a word by another one with the same length. */
    private static ByteBuffer replace(ByteBuffer encoded, String word, String other) {
        final byte[] bytes = new byte[encoded.remaining()];
        encoded.duplicate().get(bytes);
        final String text = new String(bytes, StandardCharsets.ISO_8859_1);
        assertEquals(word.length(), other.length());
        return ByteBuffer.wrap(text.replace(word, other).getBytes(StandardCharsets.ISO_8859_1));
    }

    @Test
    void when_a_server_reports_something_else_then_it_is_unknown() throws PgraftException {
        final Fields server = new Fields()
                .number(ServerReportProto.NODE_FIELD_NUMBER, 1)
                .message(
                        ServerReportProto.END_FIELD_NUMBER,
                        new Fields().number(1, 1).number(2, 100).unknown())
                .number(ServerReportProto.USER_DATA_FIELD_NUMBER, 100)
                .number(ServerReportProto.ROLE_FIELD_NUMBER, 100)
                .text(ServerReportProto.STATE_FIELD_NUMBER, "listening")
                .message(
                        ServerReportProto.SERVING_FIELD_NUMBER,
                        new Fields().number(ServingProto.FAULT_FIELD_NUMBER, 100))
                .unknown();
        final Fields report = new Fields().message(FailoverReportProto.SERVER_FIELD_NUMBER, server);

        final ServerReport decoded = FailoverReport.decode(report.encode()).server();
        assertEquals(new WalEnd(1, 100), decoded.end());
        assertEquals(ServerState.UNKNOWN, decoded.condition().state());
        assertEquals(UserData.UNKNOWN, decoded.userData());
        assertEquals(Role.FAILED, decoded.role());
        assertEquals(Fault.UNKNOWN, decoded.serving().fault());
    }

    @Test
    void when_the_leader_knows_another_state_then_it_is_unknown() throws PgraftException {
        final LeaderView view = new LeaderView(
                0,
                5,
                true,
                0,
                0,
                Obstacle.NONE,
                false,
                Map.of(),
                Map.of(1, new LastingState(ServerState.COPYING, 1000, ServerState.STREAMING)),
                FlushedWal.NONE);
        assertEquals(view, LeaderView.decode(view.encode()));
        assertEquals(
                Map.of(1, new LastingState(ServerState.UNKNOWN, 1000, ServerState.STREAMING)),
                LeaderView.decode(replace(view.encode(), "copying", "cloning")).states());
    }
}
