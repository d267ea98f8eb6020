package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.node.proto.FailoverProtos.FailoverStateProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.shared.postgres.WalEnd;

/** The state of failover after more elections than it remembers. */
final class ManyElectionsTest {
    private static final int ELECTIONS = 2_000;
    private static final long POSITION = 1L << 60;
    private static final long YEAR_2200 = 7_258_118_400_000L;

    /** The timelines pass 0xFF and 1,000, the limit of int, or end at that of PostgreSQL. */
    @ParameterizedTest
    @ValueSource(longs = {2, Integer.MAX_VALUE - ELECTIONS + 50, 0xFFFFFFFFL - ELECTIONS})
    void when_there_were_thousands_of_elections_then_the_state_fits_into_a_message(long first) throws Exception {
        FailoverState state = FailoverState.INITIAL.create(server(1, first - 1, POSITION), first, YEAR_2200);
        for (int i = 1; i <= ELECTIONS; i++) {
            state = state.openElection(Reason.LOST, 0)
                    .grant(server(1_000_000 - i, first + i - 1, POSITION + i), YEAR_2200 + i)
                    .withOutage(Integer.MAX_VALUE + 1L);
        }
        final long last = first + ELECTIONS;

        assertEquals(last, state.epoch());
        assertEquals(FailoverState.PROMOTIONS_MAX, state.promotions().size());
        assertEquals(state, StateCodec.read(Messages.decode(state.encode(), FailoverStateProto.parser(), "state")));
        final long fork = POSITION + ELECTIONS - 89;
        assertTrue(state.contains(new WalEnd(last - 90, fork)), "a server that was down for 90 elections");
        assertFalse(state.contains(new WalEnd(last - 90, fork + 1)), "the same with more WAL");
        assertTrue(state.mayLackCommitsOf(new WalEnd(last - 200, POSITION)), "the files of an older one are kept");
    }

    private static ServerReport server(int node, long timeline, long position) {
        return ReportBuilder.standby(node).end(timeline, position).build();
    }
}
