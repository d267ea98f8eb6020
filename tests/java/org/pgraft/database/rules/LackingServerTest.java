package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.shared.postgres.WalEnd;

/** Elections between servers that lack locales, libraries or slots. Without that, server 2 would win. */
final class LackingServerTest extends PrimaryDecisionFixture {
    private static final Lacks LOCALE = new Lacks(List.of("the locale"), 0);

    private int winner(long endOfThird, Set<Integer> faulty) {
        report(3, Role.STANDBY, new WalEnd(2, endOfThird), Upstream.NONE);
        reports.remove(1);
        primaryExpired = true;
        decide();
        promise();
        faulty.forEach(node -> reports.put(node, reports.get(node).withFault(Fault.DATA)));
        decide();
        return state.primary();
    }

    @Test
    void when_servers_have_the_same_data_then_the_one_that_lacks_nothing_essential_wins() {
        lacks.put(2, LOCALE);
        lacks.put(3, new Lacks(List.of(), 5));
        assertEquals(3, winner(500, Set.of()));
    }

    @Test
    void when_a_lacking_server_has_more_data_then_it_wins() {
        lacks.put(2, LOCALE);
        assertEquals(2, winner(400, Set.of()));
    }

    @Test
    void when_servers_have_the_same_data_then_the_one_with_ready_slots_wins() {
        lacks.put(3, Lacks.NONE.with(new LogicalSlots(1, 7, 0, "", true)));
        assertEquals(3, winner(500, Set.of()));
    }

    @Test
    void when_only_a_server_with_less_data_has_ready_slots_then_the_other_one_wins_at_once() {
        lacks.put(3, Lacks.NONE.with(new LogicalSlots(1, 7, 0, "", true)));
        assertEquals(2, winner(400, Set.of()));
    }

    @Test
    void when_a_standby_has_a_slot_that_is_no_copy_then_it_is_not_preferred() {
        lacks.put(3, Lacks.NONE.with(new LogicalSlots(0, 0, 1, "left_over", true)));
        assertEquals(2, winner(500, Set.of()));
    }

    @Test
    void when_clients_cannot_use_the_other_server_at_all_then_the_lacking_one_wins() {
        lacks.put(2, LOCALE);
        assertEquals(2, winner(500, Set.of(3)));
    }
}
