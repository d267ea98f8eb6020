package org.pgraft.database.cutover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Kind;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Cutover.Roles;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.shared.postgres.WalEnd;

/** Decisions that a simulation rarely reaches. n1 has stopped for a cutover, and n2 is the source of the new data. */
final class CutoverDecisionTest {
    private static final long END = 500;

    private final ThreeServers servers = new ThreeServers();
    private Set<Integer> lost = Set.of();

    private void begin(Kind kind, Phase phase, Integer... pending) {
        servers.openElection();
        final Cutover cutover = Cutover.begin(9, kind, Map.of(), new Roles(1, 2, 0, Set.of(1, 2)), Set.of())
                .with(new NewData(8, 1, 18, new WalEnd(2, END), 0))
                .in(phase, Set.of(pending));
        servers.state = servers.state.withOrders(servers.state.orders().with(cutover));
    }

    private ServerReport report(int node, Role role, long position) {
        servers.report(node, role, 100, position);
        return servers.reports.get(node);
    }

    private CutoverDecision decide(ServerReport own) {
        return new CutoverDecision(
                new Rules(),
                servers.state,
                ThreeServers.ALL,
                own,
                new CutoverDecision.Local(15, 0, 0, -1, lost, false));
    }

    /** Applies the change that a server proposes, if any. */
    private Phase nextPhase(ServerReport own) {
        decide(own).change().ifPresent(next -> servers.state = next);
        return servers.state.orders().cutover().phase();
    }

    @Test
    void when_a_server_lacks_the_last_wal_or_is_outdated_then_it_does_not_link_and_the_upgrade_fails() {
        begin(Kind.UPGRADE, Phase.LINKING, 1);
        final ServerReport complete = report(1, Role.STANDBY, END);
        assertEquals(Task.LINK, decide(complete).task());
        assertEquals(Task.NONE, decide(complete.asOutdated()).task());

        final ServerReport behind = report(1, Role.STANDBY, END - 1);
        assertEquals(Task.NONE, decide(behind).task());
        assertEquals(Phase.FAILED, nextPhase(behind));
    }

    @Test
    void when_the_linked_servers_are_enough_for_an_election_then_the_upgrade_is_committed() {
        begin(Kind.UPGRADE, Phase.LINKING);
        assertEquals(Phase.STARTING, nextPhase(report(2, Role.STANDBY, END)));
    }

    @Test
    void when_other_servers_can_have_more_commits_than_the_linked_ones_then_the_upgrade_fails() {
        begin(Kind.UPGRADE, Phase.LINKING);
        servers.recordQuorum(new CommitQuorum(Set.of(1, 2, 3, 4), 1));
        assertEquals(Phase.FAILED, nextPhase(report(2, Role.STANDBY, END)));
    }

    @ParameterizedTest
    @EnumSource(names = {"CHECKING", "PREPARING", "CONVERTING", "LINKING", "STARTING"})
    void when_the_source_is_lost_then_an_upgrade_fails_only_before_its_commit(Phase phase) {
        begin(Kind.UPGRADE, phase, 2);
        final ServerReport own = report(3, Role.STANDBY, END);
        assertEquals(phase, nextPhase(own));

        lost = Set.of(2);
        assertEquals(phase == Phase.STARTING ? phase : Phase.FAILED, nextPhase(own));
    }

    @Test
    void when_the_recovery_of_a_server_has_failed_then_no_further_attempt_interrupts_its_restore() {
        begin(Kind.RESTORE, Phase.PREPARING, 2);
        assertEquals(
                Optional.of(Desired.Action.WAIT_DIVERGED),
                decide(report(2, Role.FAILED, END)).waiting().map(Desired::action));
        assertEquals(Optional.empty(), decide(report(3, Role.FAILED, END)).waiting());
    }
}
