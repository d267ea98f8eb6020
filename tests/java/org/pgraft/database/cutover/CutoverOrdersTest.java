package org.pgraft.database.cutover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.pgraft.database.rules.ReportBuilder.primary;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Cutover.Phase;
import org.pgraft.database.rules.Cutover.Roles;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;

/** Which orders the leader accepts. n1 is the primary, and n2 and n3 stream. */
final class CutoverOrdersTest {
    private static final Lacks LOCALE = new Lacks(List.of("the locale"), 0);

    private final ThreeServers servers = new ThreeServers();

    @BeforeEach
    void startPrimary() {
        streamTo(2, 3);
    }

    private void streamTo(Integer... standbys) {
        final Map<Integer, ServerReport.Standby> connected =
                Stream.of(standbys).collect(Collectors.toMap(node -> node, node -> new ServerReport.Standby(500, 0)));
        servers.reports.put(
                1,
                primary(1)
                        .promised(2)
                        .ready(false)
                        .end(2, 500)
                        .serving(new ServerReport.Serving(200, 0, 0, true, connected))
                        .build());
    }

    private Cutover order(String words) throws PgraftException {
        final List<String> all = List.of(words.split(" "));
        servers.state = new CutoverOrders(new Rules(), servers.state, servers.cluster(), node -> "n" + node)
                .next(new FailoverRequest.CutoverOrder(all.get(0), all.subList(1, all.size())));
        return servers.state.orders().cutover();
    }

    private void assertRefused(String words, String message) {
        assertEquals(
                message,
                assertThrows(PgraftException.class, () -> order(words))
                        .failure()
                        .message());
    }

    private void change(UnaryOperator<Orders> change) {
        servers.state = servers.state.withOrders(change.apply(servers.state.orders()));
    }

    /** Returns the id of an upgrade in this phase. */
    private long upgradeIn(Phase phase) throws PgraftException {
        final Cutover cutover = order("upgrade release=18");
        change(orders -> orders.with(cutover.in(phase)));
        return cutover.id();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            downgrade                       | unrecognized action
            upgrade                         | option "release" is missing
            upgrade release                 | invalid value for option "release"
            upgrade release=0               | invalid value for option "release"
            upgrade release=99999999999     | invalid value for option "release"
            upgrade release=18 programs=bin | invalid value for option "programs"
            upgrade release=18 server=n2    | unrecognized option "server"
            upgrade release=18 keep=n9      | server "n9" is not a member of the cluster
            upgrade release=18 keep=n1      | server "n1" cannot keep the old release
            begin                           | option "id" is missing
            cancel                          | no upgrade or restore is in progress
            finish                          | no server keeps the old release
            rollback                        | no server keeps the old release
            """)
    void when_an_order_is_wrong_then_it_is_refused(String words, String message) {
        assertRefused(words, message);
    }

    @Test
    void when_a_path_is_very_long_or_has_two_lines_then_it_is_refused() {
        assertRefused("upgrade release=18 programs=" + "/a".repeat(600), "an option is too long");
        assertRefused("upgrade release=18 programs=/a\nb", "invalid value for option \"programs\"");
    }

    @Test
    void when_an_upgrade_is_ordered_then_all_members_check_and_the_best_standby_converts() throws Exception {
        servers.report(3, Role.STANDBY, 200, 400);
        final Cutover cutover = order("upgrade release=18 programs=/a=b");
        assertEquals(new Roles(1, 3, 0, Set.of(1, 3)), cutover.roles());
        assertEquals(ThreeServers.ALL, cutover.pending());
        assertEquals("/a=b", cutover.option("programs"));
    }

    @Test
    void when_a_standby_is_kept_then_the_other_one_converts() throws Exception {
        assertEquals(
                new Roles(1, 3, 2, Set.of(1, 3)),
                order("upgrade release=18 keep=n2").roles());
    }

    @Test
    void when_a_standby_shall_replace_its_data_then_the_upgrade_does_not_rely_on_it() throws Exception {
        change(orders -> orders.withCopy(2, true));
        assertEquals(Set.of(1, 3), order("upgrade release=18").roles().first());
    }

    @Test
    void when_a_member_is_off_then_there_is_a_warning_and_no_standby_can_be_kept() throws Exception {
        servers.reports.remove(2);
        streamTo(3);
        assertRefused("upgrade release=18 keep=n3", "server \"n3\" cannot keep the old release");
        final Cutover cutover = order("upgrade release=18");
        assertEquals(Set.of(1, 3), cutover.pending());
        assertEquals(
                List.of(2),
                cutover.findings().stream().map(CutoverFinding::node).toList());
    }

    @Test
    void when_servers_do_not_work_then_an_upgrade_is_refused() {
        servers.report(3, Role.FAILED, 100, 400);
        assertRefused("upgrade release=18", "server \"n3\" has no usable copy of the data");
        streamTo();
        assertRefused("upgrade release=18", "too few standbys stream from the primary");
        servers.reports.remove(1);
        assertRefused("upgrade release=18", "there is no primary");
    }

    @Test
    void when_another_order_is_in_effect_then_an_upgrade_does_not_begin() throws Exception {
        final String begin = "begin id=" + upgradeIn(Phase.PREPARED);
        change(orders -> orders.withSuccessor(2, false));
        assertRefused(begin, "a rolling restart or a switchover is in progress");
        change(orders -> orders.withMode(Orders.Mode.PAUSED));
        assertRefused(begin, "failover is paused");
    }

    @Test
    void when_the_source_stops_streaming_after_the_rehearsal_then_the_upgrade_does_not_begin() throws Exception {
        final long id = upgradeIn(Phase.PREPARED);
        streamTo(3);
        assertRefused("begin id=" + id, "the servers have changed since the rehearsal");
    }

    @Test
    void when_a_second_operator_orders_an_upgrade_then_the_first_cannot_confirm_it() throws Exception {
        final long first = upgradeIn(Phase.PREPARED);
        final long second = upgradeIn(Phase.PREPARING);
        assertRefused("begin id=" + first, "the last upgrade or restore has another id");
        assertRefused("begin id=" + second, "the upgrade is not prepared");
        assertRefused("upgrade release=18", "the upgrade is in progress");
    }

    @Test
    void when_a_restore_is_ordered_then_the_end_of_the_present_wal_is_recorded() throws Exception {
        assertEquals(new WalEnd(2, 500), order("restore").data().from());
    }

    @Test
    void when_a_restore_is_a_trial_then_it_cannot_begin() throws Exception {
        final Cutover trial = order("restore check=on");
        change(orders -> orders.with(trial.in(Phase.PREPARED)));
        assertRefused("begin id=" + trial.id(), "the restore is only a trial");
    }

    @Test
    void when_an_upgrade_is_canceled_during_the_pause_then_the_election_prefers_the_last_primary() throws Exception {
        upgradeIn(Phase.LINKING);
        servers.openElection();
        assertEquals(Phase.CANCELED, order("cancel").phase());
        assertEquals(1, servers.state.orders().successor());
    }

    @Test
    void when_an_upgrade_is_committed_then_only_a_cluster_without_a_primary_can_interrupt_it() throws Exception {
        upgradeIn(Phase.FINISHING);
        keep(3);
        assertRefused("cancel", "the upgrade is committed, and cannot be canceled");
        assertRefused("rollback", "the upgrade is in progress");
        servers.reports.remove(1);
        assertEquals(new Roles(3, 3, 0, Set.of(3)), order("rollback").roles());
        assertRefused("finish", "a rollback is in progress");
    }

    @Test
    void when_the_kept_standby_is_lost_then_the_upgrade_can_still_be_finished() throws Exception {
        keep(3);
        servers.reports.remove(3);
        assertRefused("rollback", "server \"n3\" does not respond");
        assertRefused("upgrade release=19", "server \"n3\" keeps the old release");
        order("finish");
        assertEquals(Phase.CHECKING, order("upgrade release=19").phase());
    }

    @Test
    void when_a_standby_lacks_a_locale_then_an_upgrade_starts_the_other_one_first() throws Exception {
        lack(2, LOCALE);
        assertEquals(Set.of(1, 3), order("upgrade release=18").roles().first());
    }

    @Test
    void when_the_last_primary_lacks_a_locale_then_a_server_that_has_it_restores() throws Exception {
        lack(1, LOCALE);
        lack(2, LOCALE);
        assertEquals(3, order("restore").roles().primary());
    }

    @Test
    void when_the_last_primary_lacks_only_what_any_role_can_demand_then_it_restores() throws Exception {
        lack(1, new Lacks(List.of(), 3));
        assertEquals(1, order("restore").roles().primary());
    }

    @ParameterizedTest
    @CsvSource({"restore server=n3, 0", "upgrade release=18 keep=n3, 0", "rollback, 3"})
    void when_the_operator_chooses_a_server_that_lacks_a_locale_then_there_is_a_warning(String words, int kept)
            throws Exception {
        if (kept != 0) {
            keep(kept);
        }
        lack(3, LOCALE);
        assertEquals(
                List.of("lacks the locale, which the databases need"),
                order(words).findings().stream().map(CutoverFinding::message).toList());
    }

    private void lack(int node, Lacks lacks) {
        servers.lacks.put(node, lacks);
        servers.report(node, Role.STANDBY, 100, 500);
    }

    private void keep(int node) {
        servers.state = servers.state.with(new Origin(1, Cutover.Kind.UPGRADE, 2, NewData.NONE, "", 2, node, Set.of()));
    }
}
