package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.orders.MemberRemoval;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;

/** What operators may order, and what they see. Three servers; n1 is the primary. */
final class OperatorRequestsTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);
    private static final long MB = 1 << 20;

    private final PrimaryDecision decision = new PrimaryDecision(new Rules(), true);
    private final OperatorRequests requests = new OperatorRequests(
            new Rules(),
            node -> "n" + node,
            (known, cluster) -> NoPrimary.explain(decision, known, cluster, node -> "n" + node));
    private final Map<Integer, ServerReport> reports = new HashMap<>();
    private final Set<Integer> connected = new HashSet<>(Set.of(2, 3));
    private FailoverState state;
    private boolean primaryExpired;
    private WalEnd written = WalEnd.EMPTY;

    @BeforeEach
    void createCluster() {
        standby(1, 0, 100);
        state = FailoverState.INITIAL.create(reports.get(1), 2, 0).withQuorums(Set.of(new CommitQuorum(ALL, 1)));
        primary();
        standby(2, 500 * MB, 100);
        standby(3, 500 * MB, 100);
    }

    private void primary() {
        final Map<Integer, Standby> standbys = new HashMap<>();
        connected.forEach(node -> standbys.put(node, new Standby(1, 0)));
        report(1, Role.PRIMARY, 500 * MB, 100, new Serving(1, 1, 0, true, standbys));
    }

    private void standby(int node, long position, int priority) {
        report(node, Role.STANDBY, position, priority, Serving.NONE);
    }

    private void report(int node, Role role, long position, int priority, Serving serving) {
        reports.put(
                node,
                server(node, role)
                        .priority(priority)
                        .promised(2)
                        .end(state == null ? 1 : 2, position)
                        .serving(serving)
                        .build());
    }

    private void losePrimary() {
        reports.remove(1);
        primaryExpired = true;
    }

    private PrimaryDecision.Cluster cluster() {
        return new PrimaryDecision.Cluster(ALL, reports, primaryExpired, 0, Map.of(), written, 0);
    }

    private int accept(Kind kind, String server, boolean acceptLoss) throws PgraftException {
        final OperatorRequests.Accepted accepted = requests.check(
                new Order(kind, server, acceptLoss), state, cluster(), cluster().members());
        state = state.withOrders(accepted.orders());
        return accepted.node();
    }

    private Failure refuse(Kind kind, String server, boolean acceptLoss) {
        return assertThrows(PgraftException.class, () -> accept(kind, server, acceptLoss))
                .failure();
    }

    @Test
    void when_no_target_is_given_then_the_best_standby_is_chosen() throws PgraftException {
        standby(3, 499 * MB, 200);

        assertEquals(3, accept(Kind.SWITCHOVER, "", false), "priority");
        assertEquals(Orders.NONE.withSuccessor(3, false), state.orders());
        assertEquals(3, accept(Kind.SWITCHOVER, "", false), "the same switchover");
        assertEquals(
                "a switchover to server \"n3\" is in progress",
                refuse(Kind.SWITCHOVER, "n2", false).message());
    }

    @Test
    void when_a_standby_lacks_a_locale_then_it_takes_over_only_if_the_primary_lacks_it_too() throws PgraftException {
        final Lacks locale = new Lacks(List.of("the locale"), 0);
        report(2, Role.STANDBY, 500 * MB, 100, Serving.NONE.with(locale));
        assertEquals(
                "It lacks the locale, which the databases need.",
                refuse(Kind.SWITCHOVER, "n2", false).detail());

        report(1, Role.PRIMARY, 500 * MB, 100, reports.get(1).serving().with(locale));
        assertEquals(2, accept(Kind.SWITCHOVER, "n2", false));
    }

    @Test
    void when_standbys_lack_what_any_role_can_create_then_the_one_that_lacks_least_is_chosen() throws PgraftException {
        report(2, Role.STANDBY, 500 * MB, 200, Serving.NONE.with(new Lacks(List.of(), 2)));
        report(3, Role.STANDBY, 500 * MB, 100, Serving.NONE.with(new Lacks(List.of(), 1)));
        assertEquals(3, accept(Kind.SWITCHOVER, "", false));
    }

    @Test
    void when_only_the_replay_is_far_behind_then_the_server_is_the_last_choice() throws PgraftException {
        reports.put(
                3,
                ReportBuilder.standby(3)
                        .priority(200)
                        .promised(2)
                        .end(2, 400 * MB)
                        .flushed(500 * MB)
                        .build());

        assertEquals(2, accept(Kind.SWITCHOVER, "", false));
        state = state.withOrders(Orders.NONE);
        reports.remove(2);
        assertEquals(3, accept(Kind.SWITCHOVER, "", false));
    }

    @Test
    void when_a_server_cannot_take_over_then_the_error_says_why() {
        standby(3, 400 * MB, 100);
        assertEquals(
                "It is 100 MB behind the primary.",
                refuse(Kind.SWITCHOVER, "n3", false).detail());
        reports.put(3, reports.get(3).asOutdated());
        assertEquals(
                "It has not caught up since its files were replaced.",
                refuse(Kind.SWITCHOVER, "n3", false).detail());
        connected.remove(3);
        primary();
        assertEquals(
                "It does not stream from the primary.",
                refuse(Kind.SWITCHOVER, "n3", false).detail());
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1, 3), 1)));
        assertEquals(
                "Server \"n2\" does not count for commits yet. Server \"n3\" does not stream from the primary.",
                refuse(Kind.SWITCHOVER, "", false).detail());
        assertEquals("42704", refuse(Kind.SWITCHOVER, "n4", false).sqlState());
        assertEquals(
                "server \"n1\" is already the primary",
                refuse(Kind.SWITCHOVER, "n1", false).message());
        losePrimary();
        assertEquals("there is no primary", refuse(Kind.SWITCHOVER, "n2", false).message());
    }

    @Test
    void when_failover_is_paused_then_no_switchover_begins() throws PgraftException {
        accept(Kind.SWITCHOVER, "n2", false);
        accept(Kind.PAUSE, "", false);
        assertEquals(0, state.orders().successor(), "the switchover is canceled");
        assertEquals("failover is paused", refuse(Kind.SWITCHOVER, "n2", false).message());
        accept(Kind.RESUME, "", false);
        assertEquals(2, accept(Kind.SWITCHOVER, "2", false), "the id of the node");
    }

    @Test
    void when_failover_is_disabled_then_it_resumes_after_the_primary_has_responded() throws PgraftException {
        accept(Kind.DISABLE, "", false);
        accept(Kind.PAUSE, "", false);
        assertEquals(Mode.DISABLED, state.orders().mode());
        accept(Kind.RESUME, "", false);
        assertEquals(Mode.RESUMING, state.orders().mode());
        assertEquals("failover is being resumed", refuse(Kind.PAUSE, "", false).message());
        assertEquals("failover is paused", refuse(Kind.SWITCHOVER, "n2", false).message());
    }

    @Test
    void when_there_is_a_primary_then_no_failover_is_ordered() {
        assertEquals(
                "server \"n1\" is the primary",
                refuse(Kind.FAILOVER, "n2", true).message());
        reports.remove(1);
        assertEquals(
                "server \"n1\" may still be the primary",
                refuse(Kind.FAILOVER, "n2", true).message());
    }

    @Test
    void when_a_server_may_lack_commits_then_the_operator_must_accept_the_loss() throws PgraftException {
        losePrimary();
        standby(2, 400 * MB, 100);
        assertEquals(
                "Server \"n3\" has more data.",
                refuse(Kind.FAILOVER, "n2", false).detail());
        assertEquals(3, accept(Kind.FAILOVER, "n3", false), "has everything");

        reports.remove(3);
        final Failure unknown = refuse(Kind.FAILOVER, "n2", false);
        assertEquals("These servers may have more, but do not respond: n1, n3.", unknown.detail());
        assertTrue(unknown.hint().contains("SELECT pgraft_failover('n2', accept_data_loss => true)"), unknown.hint());
        assertEquals(
                "server \"n3\" does not respond",
                refuse(Kind.FAILOVER, "n3", true).message());
        assertEquals(2, accept(Kind.FAILOVER, "n2", true));
        assertTrue(state.orders().acceptLoss());
    }

    @Test
    void when_a_server_is_excluded_then_operators_cannot_make_it_the_primary() {
        standby(3, 500 * MB, 0);
        assertEquals(
                "It has pgraft.failover_priority 0.",
                refuse(Kind.SWITCHOVER, "n3", false).detail());
        losePrimary();
        assertEquals(
                "It has pgraft.failover_priority 0.",
                refuse(Kind.FAILOVER, "n3", true).detail());
    }

    @Test
    void when_a_server_is_a_witness_then_it_only_votes() {
        standby(3, 1, FailoverSettings.WITNESS);
        assertEquals("It is a witness.", refuse(Kind.SWITCHOVER, "n3", false).detail());
        assertEquals(
                "server \"n3\" is a witness", refuse(Kind.COPY, "n3", false).message());
        assertEquals("n3 WITNESS streaming -1 Optional[true]", status().get(2));
        assertEquals(ServerHealth.Use.NONE, health(3, false).use());
    }

    @Test
    void when_a_member_is_removed_then_it_is_not_the_primary() throws PgraftException {
        final Failure refused =
                assertThrows(PgraftException.class, () -> remove(1, false)).failure();
        assertEquals("server \"n1\" is the primary", refused.message());
        assertTrue(refused.hint().contains("SELECT pgraft_switchover()"), refused.hint());
        assertTrue(refused.hint().contains("SELECT pgraft_remove_node(1, force => true)"), refused.hint());
        remove(2, false);

        reports.remove(1);
        remove(1, false);
        losePrimary();
        remove(1, false);
    }

    @Test
    void when_there_has_not_been_a_primary_then_only_force_removes_a_member_that_may_have_data()
            throws PgraftException {
        state = FailoverState.INITIAL;
        reports.remove(1);
        final Failure refused =
                assertThrows(PgraftException.class, () -> remove(1, false)).failure();
        assertTrue(refused.hint().contains("pgraft_remove_node(1, force => true)"), refused.hint());
        remove(1, true);
    }

    @Test
    void when_only_the_primary_has_the_last_commits_then_not_even_force_removes_it() throws PgraftException {
        remove(1, true);
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0)));
        assertLastCopy(1, "Retry when another server is the primary");
        remove(2, false);

        losePrimary();
        standby(3, 501 * MB, 100);
        assertLastCopy(1, "pgraft failover n3 --accept-data-loss");
    }

    @Test
    void when_an_election_needs_a_standby_then_it_is_not_removed() {
        losePrimary();
        assertLastCopy(2, "Retry when another server is the primary");
        reports.remove(2);
        assertLastCopy(2, "pgraft failover n3 --accept-data-loss");
        reports.remove(3);
        assertLastCopy(2, "restore a backup");
    }

    @Test
    void when_replication_is_asynchronous_then_a_small_loss_must_be_accepted_too() throws PgraftException {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(MB);
        written = new WalEnd(2, 500 * MB + 1);
        remove(2, false);
        remove(1, true);

        losePrimary();
        assertLastCopy(1, "--accept-data-loss");
    }

    @Test
    void when_a_standby_keeps_the_old_release_then_it_is_neither_removed_nor_copied() throws PgraftException {
        state = state.with(new Origin(1, Cutover.Kind.UPGRADE, 2, NewData.NONE, "", 2, 3, Set.of()));
        final Failure refused =
                assertThrows(PgraftException.class, () -> remove(3, true)).failure();
        assertTrue(refused.hint().contains("pgraft upgrade --finish"), refused.hint());
        assertEquals(refused.hint(), refuse(Kind.COPY, "n3", false).hint());

        state = state.with(state.origin().withoutKept());
        remove(3, false);
    }

    @Test
    void when_a_silent_member_of_another_site_is_removed_then_no_member_of_this_site_may_miss_it() throws Exception {
        state = state.withOrders(state.orders().with(new Sites(Map.of(1, "a", 2, "a", 3, "b"), Set.of(), "", false)));
        reports.remove(2);
        remove(3, false);

        reports.remove(3);
        final Failure refused =
                assertThrows(PgraftException.class, () -> remove(3, false)).failure();
        assertEquals("Start n2, or remove it first.", refused.hint());
        remove(2, false);
        remove(3, true);

        standby(2, 500 * MB, 100);
        remove(3, false);
    }

    private void assertLastCopy(int node, String hint) {
        final Failure refused =
                assertThrows(PgraftException.class, () -> remove(node, true)).failure();
        assertEquals("server \"n" + node + "\" may have commits that no other server has", refused.message());
        assertTrue(refused.hint().contains(hint), refused.hint());
    }

    private void remove(int node, boolean force) throws PgraftException {
        new MemberRemoval(new Rules(), state, cluster(), id -> "n" + id).check(node, force);
    }

    @Test
    void when_a_standby_shall_be_copied_then_that_is_recorded_once() throws PgraftException {
        accept(Kind.COPY, "n2", false);
        assertEquals(Set.of(2), state.orders().copies());
        assertEquals(
                "server \"n1\" is the primary", refuse(Kind.COPY, "n1", false).message());
        losePrimary();
        assertEquals("there is no primary", refuse(Kind.COPY, "n3", false).message());
    }

    @Test
    void when_the_last_order_for_a_copy_deletes_no_files_then_an_earlier_one_does_not_either() throws PgraftException {
        accept(Kind.DELETE_AND_COPY, "n2", false);
        assertEquals(Set.of(2), state.orders().copies());
        assertEquals(Set.of(2), state.orders().deletions());
        accept(Kind.COPY, "n2", false);
        assertEquals(Set.of(), state.orders().deletions());
    }

    @Test
    void when_no_primary_works_then_no_standby_deletes_its_files() {
        reports.put(1, reports.get(1).withFault(ServerReport.Fault.DATA));
        assertEquals("the primary does not work", refuseDeletion("n2").message());
        report(1, Role.PRIMARY, 500 * MB, 100, new Serving(1, 1, 0, false, Map.of()));
        assertEquals("the primary does not work", refuseDeletion("n2").message());
        standby(1, 500 * MB, 100);
        assertEquals("the primary does not work", refuseDeletion("n2").message());
        losePrimary();
        assertEquals("there is no primary", refuseDeletion("n2").message());
    }

    @Test
    void when_a_server_may_have_commits_that_the_primary_lacks_then_it_does_not_delete_its_files()
            throws PgraftException {
        final String refusal = "server \"n3\" may have commits that the primary lacks";
        standby(3, 501 * MB, 100);
        state = state.openElection(Promotion.Reason.LOST, 0)
                .grantAlone(reports.get(1), 0, Promotion.Reason.FORCED, Promotion.UNKNOWN);
        reports.put(
                1,
                server(1, Role.PRIMARY)
                        .end(3, 600 * MB)
                        .serving(new Serving(1, 1, 0, true, Map.of()))
                        .build());

        assertEquals(refusal, refuseDeletion("n3").message());
        assertTrue(refuseDeletion("n3").hint().contains("run pgraft reinit n3, which keeps its files"));
        accept(Kind.COPY, "n3", false);
        assertFalse(ReplacedFiles.mayDelete(state, reports.get(3).end()));
        accept(Kind.DELETE_AND_COPY, "n2", false);

        reports.put(3, server(3, Role.FAILED).ready(false).end(2, MB).build());
        assertEquals(refusal, refuseDeletion("n3").message(), "it has not replayed all of its WAL");
        reports.remove(3);
        assertEquals("It does not respond.", refuseDeletion("n3").detail());
    }

    private Failure refuseDeletion(String server) {
        return refuse(Kind.DELETE_AND_COPY, server, false);
    }

    @Test
    void when_the_servers_respond_then_the_status_shows_their_roles() {
        standby(3, 400 * MB, 100);
        connected.remove(3);
        primary();
        assertEquals(
                List.of(
                        "n1 PRIMARY running 0 Optional.empty",
                        "n2 STANDBY streaming 0 Optional[true]",
                        "n3 STANDBY connecting 104857600 Optional[true]"),
                status());
    }

    @Test
    void when_elections_still_need_the_old_quorum_then_no_standby_is_synchronous() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0), new CommitQuorum(ALL, 1)));
        assertEquals(List.of(), synchronous());
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1, 2), 1), new CommitQuorum(ALL, 1)));
        assertEquals(List.of("n2"), synchronous());
        state = state.withQuorums(Set.of(new CommitQuorum(ALL, 1)));
        assertEquals(List.of("n2", "n3"), synchronous());
    }

    private List<String> synchronous() {
        return ServerStatus.of(decision, state, cluster(), node -> "n" + node, node -> Obstacle.NONE).stream()
                .filter(server -> server.synchronous().orElse(false))
                .map(ServerStatus::name)
                .toList();
    }

    @Test
    void when_the_primary_is_lost_then_the_status_says_what_is_missing() {
        losePrimary();
        reports.remove(3);
        assertEquals(
                List.of(
                        "n1 UNKNOWN unreachable -1 Optional[true]",
                        "n2 STANDBY waiting -1 Optional[true]",
                        "n3 UNKNOWN unreachable -1 Optional[true]"),
                status());
    }

    @Test
    void when_an_operator_has_ordered_something_then_the_status_shows_it() throws PgraftException {
        accept(Kind.PAUSE, "", false);
        accept(Kind.COPY, "n3", false);
        assertEquals(
                List.of(
                        "n1 PRIMARY running 0 Optional.empty",
                        "n2 STANDBY streaming 0 Optional[true]",
                        "n3 STANDBY waiting 0 Optional[true]"),
                status());
    }

    private List<String> status() {
        return ServerStatus.of(decision, state, cluster(), node -> "n" + node, node -> Obstacle.NONE).stream()
                .map(server -> String.join(
                        " ",
                        server.name(),
                        server.role().toString(),
                        server.condition().state().word(),
                        Long.toString(server.lagBytes()),
                        server.synchronous().toString()))
                .toList();
    }

    @Test
    void when_a_person_asks_then_the_overview_shows_what_is_known_now() throws PgraftException {
        final List<ServerStatus> servers =
                ServerStatus.of(decision, state, cluster(), node -> "n" + node, node -> Obstacle.NONE);
        final ByteBuffer answer =
                NamedRow.response(servers.stream().map(ServerStatus::row).toList());
        final List<Map<String, String>> rows = NamedRow.decodeAll(answer);
        assertEquals(
                List.of("n1", "n2", "n3"),
                rows.stream().map(row -> row.get("name")).toList());
        assertEquals(
                new FailoverOverview(
                        Optional.of(new FailoverOverview.Now(rows, true, Obstacle.NONE, 2, 2, false)),
                        Obstacle.NONE,
                        List.of(new FailoverOverview.Election(state.promotions().get(0), "", "n1"))),
                overview(state.version(), answer));
        assertEquals(Optional.empty(), overview(state.version() + 1, answer).now(), "the leader knows a later state");
        final FailoverOverview alone =
                overview(state.version(), Responses.error(new Failure("PGR01", "no leader", "", "")));
        assertEquals(Optional.empty(), alone.now());
        assertEquals("no leader", alone.unknown().cause());
        assertEquals(1, alone.elections().size());
    }

    private FailoverOverview overview(long version, ByteBuffer answer) {
        final LeaderView view =
                new LeaderView(0, version, true, 0, 0, Obstacle.NONE, false, Map.of(), Map.of(), FlushedWal.NONE);
        return FailoverOverview.of(
                state, view, ServerStatus.decodeAll(answer), new Obstacle("no leader", ""), node -> "n" + node);
    }

    @Test
    void when_a_load_balancer_asks_then_it_learns_for_what_clients_can_use_the_server() {
        assertEquals(ServerHealth.Use.WRITES, health(1, true).use());
        assertEquals(2, health(1, true).copies());
        assertEquals(ServerHealth.Use.NONE, health(1, false).use());
        assertEquals(
                new ServerHealth(
                        true,
                        ServerState.STREAMING,
                        ServerHealth.Use.READS,
                        true,
                        2,
                        0,
                        ServerStatus.UNKNOWN,
                        false,
                        Optional.of(state.promotions().get(0))),
                health(2, false));
        assertEquals(
                ServerStatus.UNKNOWN,
                health(1, state.withLossMax(50), true).copies(),
                "commits do not wait for standbys");
        reports.computeIfPresent(1, (node, server) -> server.withFault(ServerReport.Fault.CONNECTIONS));
        assertEquals(ServerHealth.Use.NONE, health(1, true).use());
        assertEquals(false, health(1, true).usable());
        reports.computeIfPresent(1, (node, server) -> server.withFault(ServerReport.Fault.NONE));
        state = state.openElection(Promotion.Reason.LOST, 0);
        assertEquals(ServerHealth.Use.NONE, health(1, true).use());
        assertEquals(ServerHealth.Use.READS, health(2, false).use(), "standbys can be read during an election");
        assertEquals(0, health(2, false).lagBytes());
    }

    private ServerHealth health(int node, boolean serves) {
        return health(node, state, serves);
    }

    private ServerHealth health(int node, FailoverState known, boolean serves) {
        return ServerHealth.of(reports.get(node), ServerState.STREAMING, node != 1, true, known, 500 * MB, serves);
    }

    @Test
    void when_a_commit_loss_was_accepted_then_the_history_says_so() {
        state = state.openElection(Promotion.Reason.LOST, 0)
                .grantAlone(reports.get(2), 5, Promotion.Reason.FORCED, Promotion.UNKNOWN);
        assertEquals(
                Optional.of(Promotion.Reason.FORCED),
                state.promotions().stream().map(Promotion::reason).reduce((a, b) -> b));
    }
}
