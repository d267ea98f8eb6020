package org.pgraft.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.command.PgraftException;
import org.pgraft.failover.LeaderView.LastingState;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.ServerReport.Fault;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.failover.condition.ServerState;

/**
 * During an upgrade, members of a later version can send reasons and states that this one does not know. It shows them
 * as unknown.
 */
final class LaterVersionTest {
    private static final String ADDRESS = "10.0.0.1:5432";
    private static final ServerReport SERVER = new ServerReport(
            new Member(1, ADDRESS, 100),
            7,
            0,
            UserData.NONE,
            Role.STANDBY,
            1,
            true,
            true,
            new WalEnd(1, 100),
            Upstream.NONE,
            Serving.NONE);

    /** Replaces a word by another one with the same length. */
    private static ByteBuffer replace(ByteBuffer encoded, String word, String other) {
        final byte[] bytes = new byte[encoded.remaining()];
        encoded.duplicate().get(bytes);
        final String text = new String(bytes, StandardCharsets.ISO_8859_1);
        assertEquals(word.length(), other.length());
        return ByteBuffer.wrap(text.replace(word, other).getBytes(StandardCharsets.ISO_8859_1));
    }

    @Test
    void when_an_election_has_another_reason_then_it_is_unknown() throws PgraftException {
        final FailoverState created = FailoverState.INITIAL.create(SERVER, 2, 0);
        final FailoverState electing = created.openElection(Reason.SWITCHOVER, 0);
        final FailoverState elected = electing.grant(SERVER, 0);
        assertEquals(elected, FailoverState.decode(elected.encode()));
        assertEquals(electing, FailoverState.decode(electing.encode()));

        final FailoverState later = FailoverState.decode(replace(elected.encode(), "switchover", "relocation"));
        assertEquals(Reason.CREATED, later.promotions().get(0).reason());
        assertEquals(Reason.UNKNOWN, later.promotions().get(1).reason());
        assertEquals(
                Reason.UNKNOWN,
                FailoverState.decode(replace(electing.encode(), "switchover", "relocation"))
                        .electing()
                        .orElseThrow());
    }

    @Test
    void when_a_server_reports_something_else_then_it_is_unknown() throws PgraftException {
        assertEquals(SERVER, ServerReport.decode(SERVER.encode()));
        final ByteBuffer later = replace(SERVER.encode(), "streaming", "listening");
        assertEquals(ServerState.UNKNOWN, ServerReport.decode(later).condition().state());

        final int userData = later.position() + 1 + 4 + 4 + ADDRESS.length() + 4 + 8 + 8;
        later.put(userData, (byte) 100).put(userData + 1, (byte) 100);
        // before the state, the two lengths of an empty explanation, the epoch of a promotion, the flushed WAL, and no
        // columns
        later.put(later.limit() - 4 - 9 - 8 - 4 - 4 - "listening".length() - 4 - 1, (byte) 100);
        final ServerReport decoded = ServerReport.decode(later);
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
