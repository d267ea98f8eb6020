package org.pgraft.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.command.FailoverRequest.Kind;
import org.pgraft.command.FailoverRequest.Order;
import org.pgraft.command.PgraftException;
import org.pgraft.common.Errors;
import org.pgraft.failover.Orders.Mode;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.ServerReport.Fault;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Standby;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;

/**
 * All states in which servers wait. Each names the cause, and what an operator can do. Three servers; n1 was the first
 * primary.
 */
final class ObstacleTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);
    private static final Pattern CALL = Pattern.compile("pgraft_\\w+(?=\\()");
    private static final Pattern FAILOVER =
            Pattern.compile("SELECT pgraft_failover\\('(\\w+)'(, accept_data_loss => true)?\\)");

    private final Map<Integer, ServerReport> reports = new TreeMap<>();
    private FailoverState state = FailoverState.INITIAL;
    private boolean expired = true;

    /** Why requests to a server fail. */
    private Obstacle failure = Obstacle.NONE;

    @BeforeEach
    void createCluster() {
        ALL.forEach(node -> report(node, Role.STANDBY, 100, 100));
        state = state.create(reports.get(1), 2, 0)
                .withQuorums(Set.of(new CommitQuorum(ALL, 1)))
                .withOutage(0);
        reports.clear();
        report(2, Role.STANDBY, 100, 500);
        report(3, Role.STANDBY, 100, 400);
    }

    @Test
    void when_a_cause_ends_with_a_hint_of_postgres_then_there_is_one_period() {
        assertEquals(
                "recovery has failed. Free disk space.",
                new Obstacle("recovery has failed", "Free disk space.").text());
        assertEquals(
                "no space. Check the disk. Free disk space.",
                new Obstacle("no space. Check the disk.", "Free disk space.").text());
    }

    private void report(int node, Role role, int priority, long position) {
        reports.put(
                node,
                new ServerReport(
                        new Member(node, "10.0.0." + node + ":5432", priority),
                        7,
                        0,
                        UserData.NONE,
                        role,
                        Math.max(1, state.epoch()),
                        role == Role.STANDBY,
                        role != Role.FAILED,
                        new WalEnd(state.epoch() == 0 ? 1 : 2, position),
                        Upstream.NONE,
                        Serving.NONE));
    }

    private PrimaryDecision.Cluster cluster() {
        return new PrimaryDecision.Cluster(ALL, reports, expired, 0, Map.of(), WalEnd.EMPTY, 0);
    }

    private Obstacle obstacle() {
        return NoPrimary.explain(state, cluster(), node -> "n" + node);
    }

    /** Carries out the call of {@code pgraft_failover()} in a hint. */
    private void follow(String hint) throws PgraftException {
        final Matcher call = FAILOVER.matcher(hint);
        assertTrue(call.find(), hint);
        new OperatorRequests(new Rules(), node -> "n" + node)
                .check(new Order(Kind.FAILOVER, call.group(1), call.group(2) != null), state, cluster());
    }

    /* ---------- no primary ---------- */

    @Test
    void when_nobody_else_may_have_all_commits_then_the_hint_names_the_missing_servers_and_the_price()
            throws PgraftException {
        reports.remove(3);
        assertEquals(
                new Obstacle(
                        "waiting for n1, n3",
                        "Start PostgreSQL on n1 or n3. " + Errors.RUN_DOCTOR
                                + " They may have commits that no other server has. If they are lost for good,"
                                + " continue without these commits: SELECT pgraft_failover('n2', accept_data_loss =>"
                                + " true)."),
                obstacle());
        follow(obstacle().hint());
        state = state.openElection(Reason.LOST, 0);
        report(2, Role.STANDBY, 100, 500);
        assertEquals("waiting for n1, n3", obstacle().cause());
        follow(obstacle().hint());

        reports.remove(2);
        assertTrue(
                obstacle().hint().endsWith("No other server has a complete copy of the data."),
                obstacle().hint());
    }

    @Test
    void when_a_server_responds_but_cannot_take_part_then_its_reason_is_shown() {
        report(3, Role.FAILED, 100, 400);
        reports.computeIfPresent(
                3,
                (node, server) -> server.withCondition(
                        PostgresErrors.recovery("recovery has failed", "No space left on device")));
        assertEquals(
                "waiting for n1, n3; n3: recovery has failed: No space left on device",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("Free disk space on n3."), obstacle().hint());

        state = state.openElection(Reason.LOST, 0);
        report(2, Role.STANDBY, 100, 500);
        report(3, Role.STANDBY, 100, 400);
        assertEquals("electing a primary", obstacle().cause());
        reports.computeIfPresent(
                3,
                (node, server) -> new ServerReport(
                        server.member(),
                        7,
                        0,
                        UserData.NONE,
                        Role.STANDBY,
                        state.epoch(),
                        false,
                        true,
                        server.end(),
                        Upstream.NONE,
                        Serving.NONE));
        assertEquals("waiting for n1, n3; n3: replaying its WAL", obstacle().cause());
        assertEquals(
                -1, obstacle().hint().indexOf("accept_data_loss"), obstacle().hint());
        reports.computeIfPresent(3, (node, server) -> server.withCondition(Activity.REPLAYING.delayedBy("process 12")));
        assertEquals(
                "waiting for n1, n3; n3: replaying its WAL, delayed by process 12",
                obstacle().cause());
    }

    /** A new server with the same name, as after {@code pg_createcluster}. */
    private void replace(int node) {
        reports.put(
                node,
                new ServerReport(
                        new Member(node, "10.0.0." + node + ":5432", 100),
                        8,
                        0,
                        UserData.NONE,
                        Role.STANDBY,
                        state.epoch(),
                        true,
                        true,
                        new WalEnd(1, 100),
                        Upstream.NONE,
                        Serving.NONE));
    }

    @Test
    void when_servers_were_replaced_then_they_do_not_count() throws PgraftException {
        replace(1);
        replace(2);
        assertEquals(
                "waiting for n1, n2; n1: has no data of this cluster; n2: has no data of this cluster",
                obstacle().cause());
        follow(obstacle().hint());
        final PgraftException refused =
                assertThrows(PgraftException.class, () -> follow("SELECT pgraft_failover('n3')"));
        assertTrue(refused.getMessage().contains("may lack acknowledged commits"), refused::getMessage);

        replace(3);
        assertTrue(
                obstacle().hint().endsWith("repeat pgraft_cluster setup on each machine with --start-over."),
                obstacle().hint());
    }

    @Test
    void when_a_server_has_other_user_data_then_the_hint_says_that_it_is_not_replaced() {
        replace(3);
        reports.computeIfPresent(
                3,
                (node, server) -> new ServerReport(
                        server.member(),
                        8,
                        0,
                        UserData.PRESENT,
                        Role.STANDBY,
                        state.epoch(),
                        true,
                        true,
                        server.end(),
                        Upstream.NONE,
                        Serving.NONE));
        assertEquals(
                "waiting for n1, n3; n3: has user data of another cluster",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("If you do not need this data, stop n3"),
                obstacle().hint());
    }

    @Test
    void when_commits_did_not_wait_then_the_old_primary_is_needed() throws PgraftException {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        assertEquals(
                "waiting for n1; the others may lack more than pgraft.maximum_lag",
                obstacle().cause());
        follow(obstacle().hint());
    }

    @Test
    void when_only_a_server_with_priority_0_has_all_data_then_the_hint_changes_that() {
        report(2, Role.STANDBY, 0, 500);
        assertEquals(
                new Obstacle(
                        "pgraft.failover_priority is 0 on the only servers with all data: n2",
                        "On n2, run ALTER SYSTEM SET pgraft.failover_priority = 100, and restart the server. It also"
                                + " helps to start n1."),
                obstacle());
    }

    @Test
    void when_failover_is_paused_then_the_hint_resumes_it() throws PgraftException {
        state = state.withOrders(state.orders().withMode(Mode.PAUSED));
        final Obstacle silent = new Obstacle(
                "failover is paused, and n1 does not respond",
                "Start PostgreSQL on n1. " + Errors.RUN_DOCTOR + " To let another server take over, run SELECT"
                        + " pgraft_failover_resume().");
        assertEquals(silent, obstacle());
        state = state.openElection(Reason.LOST, 0);
        assertEquals(silent, obstacle());
        report(1, Role.FAILED, 100, 400);
        reports.computeIfPresent(
                1,
                (node, server) -> server.withCondition(
                        PostgresErrors.recovery("recovery has failed", "No space left on device")));
        assertEquals(
                "failover is paused, and n1 is not ready: recovery has failed: No space left on device",
                obstacle().cause());
        assertTrue(
                obstacle().hint().contains("Free disk space on n1."), obstacle().hint());
        assertTrue(
                obstacle().hint().endsWith("run SELECT pgraft_failover_resume()."),
                obstacle().hint());
        ALL.forEach(node -> report(node, Role.STANDBY, 100, node == 1 ? 400 : 500));
        assertEquals(
                new Obstacle(
                        "failover is paused, and n1 has less data than another server",
                        "To let another server take over, run SELECT pgraft_failover_resume()."),
                obstacle());

        state = state.withOrders(state.orders().withMode(Mode.DISABLED));
        reports.remove(1);
        follow(obstacle().hint());
    }

    @Test
    void when_the_primary_was_shut_down_then_the_hint_names_both_ways() throws PgraftException {
        state = state.withStopped();
        assertEquals(
                "n1 was shut down, and pgraft.failover_on_shutdown is off",
                obstacle().cause());
        assertTrue(
                obstacle().hint().startsWith("Start PostgreSQL on n1."),
                obstacle().hint());
        follow(obstacle().hint());
    }

    @Test
    void when_there_has_not_been_a_primary_then_all_members_are_needed() {
        state = FailoverState.INITIAL;
        assertEquals(
                new Obstacle(
                        "waiting for n1",
                        "Start PostgreSQL on n1. " + Errors.RUN_DOCTOR
                                + " A new cluster needs all of its members once, with" + " pgraft.failover = on."),
                obstacle());
        ALL.forEach(node -> report(node, Role.STANDBY, 100, 100));
        assertEquals(new Obstacle("choosing the first primary", "Wait a few seconds."), obstacle());
        reports.replaceAll((node, server) -> with(server, node == 3 ? UserData.UNKNOWN : UserData.NONE));
        assertEquals("looking for user data on n3", obstacle().cause());
        assertTrue(
                obstacle().hint().contains("the server log of n3"), obstacle().hint());
        reports.replaceAll((node, server) -> with(server, UserData.PRESENT));
        report(3, Role.STANDBY, 100, 100);
        reports.computeIfPresent(
                2,
                (node, server) -> new ServerReport(
                        server.member(),
                        8,
                        0,
                        UserData.PRESENT,
                        Role.STANDBY,
                        1,
                        true,
                        true,
                        server.end(),
                        Upstream.NONE,
                        Serving.NONE));
        assertEquals(
                "several servers have different user data: n1, n2", obstacle().cause());
        assertTrue(obstacle().hint().contains("initdb"), obstacle().hint());
    }

    private static ServerReport with(ServerReport server, UserData data) {
        return new ServerReport(
                server.member(), 7, 0, data, Role.STANDBY, 1, true, true, server.end(), Upstream.NONE, Serving.NONE);
    }

    /* ---------- no leader ---------- */

    @Test
    void when_there_is_no_leader_then_the_hint_names_the_servers_and_the_errors() {
        final Obstacle refused = new Obstacle("connection refused", "Check the port.");
        final Map<Integer, Obstacle> silent = new HashMap<>(Map.of(1, refused, 3, refused));
        assertEquals(
                new Obstacle(
                        "the cluster has no leader, or this server does not reach it; no response from n1, n3:"
                                + " connection refused",
                        "Start PostgreSQL on n1 or n3. Check the port. If a majority of the members is lost for good,"
                                + " follow the guide \"Recover from a lost majority\"."),
                withoutLeader(0, silent));
        silent.put(3, Obstacle.NONE);
        assertTrue(
                withoutLeader(0, silent).cause().endsWith("no response from n1: connection refused; n3"),
                withoutLeader(0, silent)::cause);
        silent.remove(1);
        assertTrue(
                withoutLeader(0, silent).hint().startsWith("The others are a majority"),
                withoutLeader(0, silent)::hint);
        assertTrue(withoutLeader(0, Map.of()).hint().contains("check the disks and the server logs"));
        assertEquals(
                "the leader, n2, does not respond", withoutLeader(2, Map.of()).cause());
        assertFalse(withoutLeader(2, Map.of()).hint().isEmpty());
        final Obstacle added = NoLeader.explain(0, Map.of(), 0, node -> "n" + node);
        assertEquals("this server is not a member of a cluster yet", added.cause());
        assertTrue(added.hint().contains("pgraft_add_node()") && added.hint().contains("--start-over"), added::hint);
    }

    private static Obstacle withoutLeader(int leader, Map<Integer, Obstacle> silent) {
        return NoLeader.explain(leader, silent, 3, node -> "n" + node);
    }

    /* ---------- single servers ---------- */

    @Test
    void when_a_server_waits_then_there_is_a_hint() {
        final Set<Activity> normal = Set.of(Activity.RUNNING, Activity.STREAMING, Activity.DELAYED, Activity.VOTING);
        for (Activity activity : Activity.values()) {
            assertEquals(normal.contains(activity), activity.condition().isNormal(), activity::toString);
        }
        Stream.concat(
                        Stream.of(PostgresServer.Problem.values())
                                .filter(each -> each != PostgresServer.Problem.NONE)
                                .map(PostgresServer.Problem::obstacle),
                        Stream.of(Fault.values())
                                .filter(each -> each != Fault.NONE)
                                .map(Fault::obstacle))
                .forEach(found ->
                        assertFalse(found.cause().isEmpty() || found.hint().isEmpty(), found::toString));
    }

    @Test
    void when_there_is_a_primary_then_the_status_says_what_each_server_needs() {
        expired = false;
        assertEquals(
                List.of(
                        "unreachable does not respond",
                        "connecting connecting to the primary",
                        "connecting connecting to the primary"),
                states());
        assertTrue(hint(0).startsWith("Wait a few seconds until its lease has expired."), hint(0));
        assertTrue(hint(1).startsWith("Run SELECT * FROM pgraft_check_replication() on n2"), hint(1));

        reports.put(
                1,
                new ServerReport(
                        new Member(1, "10.0.0.1:5432", 100),
                        7,
                        0,
                        UserData.NONE,
                        Role.PRIMARY,
                        2,
                        false,
                        true,
                        new WalEnd(2, 500),
                        Upstream.NONE,
                        new Serving(1, 1, 0, true, Map.of(2, new Standby(1, 0)))));
        reports.remove(3);
        assertEquals(List.of("running ", "streaming ", "unreachable does not respond"), states());
        assertEquals(List.of("", ""), List.of(hint(0), hint(1)));
        assertTrue(hint(2).startsWith("Start PostgreSQL on n3 if it is down."), hint(2));

        state = state.withOrders(state.orders().withMode(Mode.PAUSED).withCopy(2, true));
        assertEquals(
                List.of(
                        "running failover is paused",
                        "waiting waiting for a new copy of the primary",
                        "unreachable does not respond"),
                states());
        assertTrue(hint(0).contains("SELECT pgraft_failover_resume()"), hint(0));

        report(1, Role.STANDBY, 100, 100);
        reports.computeIfPresent(
                1, (node, server) -> server.withPromoting(2).withCondition(Activity.PROMOTING.condition()));
        assertEquals("promoting being promoted", states().get(0));
        assertTrue(hint(0).startsWith("It was elected at 1970-01-01T00:00:00Z. After 10 s, another server"), hint(0));
        assertTrue(hint(0).contains("the server log of n1"), hint(0));
    }

    @Test
    void when_both_attempts_to_connect_fail_for_the_same_reason_then_it_is_shown_once() {
        final String error =
                "connection to server at \"n1\" failed: FATAL:  password authentication failed for user \"postgres\"";
        assertEquals(
                "connecting to the primary: " + error,
                PostgresErrors.replication(error + "\n" + error, "n1")
                        .obstacle()
                        .cause());
    }

    /** PostgreSQL can run there, so the hint must not only say to start it. */
    @Test
    void when_a_server_does_not_respond_then_the_status_says_why_and_where_to_look() {
        reports.remove(3);
        assertEquals("unreachable does not respond", states().get(2));
        assertEquals("Start PostgreSQL on n3 if it is down. " + Errors.RUN_DOCTOR, hint(2));
        failure = new Obstacle("there is no route to the address", "Check the firewall.");
        assertEquals("unreachable does not respond: there is no route to the address", states().get(2));
        assertEquals("Start PostgreSQL on n3 if it is down. Check the firewall.", hint(2));
    }

    private List<String> states() {
        return ServerStatus.of(state, cluster(), node -> "n" + node, node -> failure).stream()
                .map(server -> server.condition().state().word() + " "
                        + server.condition().obstacle().cause())
                .toList();
    }

    private String hint(int server) {
        return ServerStatus.of(state, cluster(), node -> "n" + node, node -> failure)
                .get(server)
                .condition()
                .obstacle()
                .hint();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "could not write to file \"pg_wal/xlogtemp.5\": No space left on device | Free disk space on n3.",
                "directory \"/disk/a\" does not exist | Create the directory /disk/a on n3, or mount its disk.",
                "required WAL directory \"pg_wal\" does not exist | Mount the disk of pg_wal on n3.",
                "invalid page in block 5 of relation base/5/7 | SELECT pgraft_reinit('n3') on the primary",
                "the startup process was terminated | After signal 9",
                "something else | Remove the cause"
            })
    void when_recovery_has_failed_then_the_hint_fits_the_error(String error, String hint) {
        final Obstacle found =
                PostgresErrors.recovery("recovery has failed", error).of("n3").obstacle();
        assertTrue(found.hint().contains(hint), found::hint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "FATAL: no pg_hba.conf entry for replication connection from host \"10.0.0.3\", user \"repl\", no"
                    + " encryption | Add this line to pg_hba.conf on n1, and run SELECT pg_reload_conf() there: host"
                    + " replication,all repl 10.0.0.3/32 scram",
                "FATAL: no pg_hba.conf entry for replication connection from host \"fd00::3\", user \"repl\", no"
                        + " encryption | repl fd00::3/128",
                "FATAL: pg_hba.conf rejects replication connection for host \"10.0.0.3\", user \"repl\" | Correct the"
                        + " line of pg_hba.conf on n1",
                "FATAL: password authentication failed for user \"repl\" | correct the password",
                "connection to server at \"10.0.0.1\", port 5432 failed: fe_sendauth: no password supplied | correct"
                        + " the password",
                "FATAL: role \"repl\" does not exist | Correct the user in pgraft.replication_options on n3.",
                "FATAL: must be superuser or replication role to start walsender | ALTER ROLE",
                "FATAL: number of requested standby connections exceeds max_wal_senders (currently 5) | Increase"
                        + " max_wal_senders on n1",
                "ERROR: replication slot \"pgraft_3_n3\" does not exist | max_replication_slots on n1",
                "ERROR: requested WAL segment 000000010000000000000003 has already been removed | SELECT"
                        + " pgraft_reinit('n3') on the primary",
                "could not write to log segment 5: No space left on device | Free disk space on n3.",
                "could not translate host name \"db1\" to address: Name or service not known | Correct the name"
                        + " resolution on n3.",
                "connection to server at \"10.0.0.1\", port 5432 failed: Connection refused | Check that PostgreSQL"
                        + " runs on n1",
                "connection to server at \"10.0.0.1\", port 5432 failed: timeout expired | no firewall blocks its port",
                "FATAL: the database system is starting up | Wait.",
                "server does not support SSL, but SSL was required | Compare the parameters for SSL",
                "highest timeline 3 of the primary is behind recovery timeline 4 | SELECT pgraft_reinit('n3') on the"
                        + " primary",
                "something else | SELECT * FROM pgraft_check_replication() on n3"
            })
    void when_a_standby_does_not_stream_then_the_hint_fits_the_error(String error, String hint) {
        final Obstacle found = PostgresErrors.replication(error, "n1").of("n3").obstacle();
        assertEquals("connecting to the primary: " + error, found.cause());
        assertTrue(found.hint().contains(hint), found::hint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "COPYING | copying the primary, 10 % | Wait until the copy is complete.",
                "REWINDING | counting the commits that the primary does not have | Wait until the server has"
                        + " restarted.",
                "FAILED | copying the primary has failed: the copy needs 900 MB of free disk space in \"/data\" | Free"
                        + " disk space on n3.",
                "FAILED | copying the primary has failed: the primary cannot read all files in its data directory: x |"
                        + " On n1, correct the owner",
                "FAILED | copying the primary has failed: the primary runs PostgreSQL 17, this server PostgreSQL 16 |"
                        + " Install PostgreSQL 17 on n3.",
                "FAILED | copying the primary has failed: FATAL: password authentication failed for user \"x\" |"
                        + " correct the password",
                "FAILED | copying the primary has failed: something else | Correct the problem."
            })
    void when_a_copy_fails_then_the_hint_fits_the_error(ServerState state, String text, String hint) {
        final Condition found = PostgresErrors.rebuild(new Condition(state, new Obstacle(text, "")), "n1")
                .of("n3");
        assertEquals(state, found.state());
        assertEquals(text, found.obstacle().cause());
        assertTrue(found.obstacle().hint().contains(hint), found::toString);
    }

    @Test
    void when_a_hint_names_a_function_then_it_exists() throws IOException {
        final String sql = Files.readString(Path.of("sql/pgraft--1.0.sql"));
        try (Stream<Path> sources = Files.walk(Path.of("java/org/pgraft/failover"))) {
            for (Path source : sources.filter(Files::isRegularFile).toList()) {
                CALL.matcher(Files.readString(source))
                        .results()
                        .map(found -> found.group())
                        .forEach(name -> assertTrue(
                                sql.contains("CREATE FUNCTION " + name + "("), () -> name + " in " + source));
            }
        }
    }
}
