package org.pgraft.tool.doctor;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.pgraft.shared.health.Finding;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Findings;
import org.pgraft.tool.sql.Row;

/**
 * One examination of a cluster. Call {@link #connect}, {@link #awaitLeader}, optionally {@link #discover}, and then
 * {@link #check}, all from one thread.
 */
final class Doctor {
    private static final String MEMBERS = """
    SELECT m.node_id, coalesce(m.name, 'n' || m.node_id) AS name, m.address, m.port AS peer_port,
           s.host, s.port, s.role
      FROM pgraft_members() m
      LEFT JOIN (SELECT * FROM pgraft_failover_status() WHERE $1) s ON s.name IN (m.name, m.node_id::text)
     ORDER BY m.node_id
    """;

    private final Queries queries;
    private final Jobs jobs;
    private final Map<String, Server> servers = new ConcurrentSkipListMap<>();
    private final List<Finding> findings = new ArrayList<>();

    /** The servers that have the extension and answer; whether they know a leader. */
    private final Map<String, Boolean> knowsLeader = new ConcurrentSkipListMap<>();

    Doctor(Queries queries, Jobs jobs) {
        this.queries = queries;
        this.jobs = jobs;
    }

    /** @param given by their descriptions, because a connection string can contain a password */
    void connect(Map<String, Endpoint> given) throws InterruptedException {
        final Map<String, Server> responding = new ConcurrentSkipListMap<>();
        given.forEach((place, endpoint) -> jobs.start(place, () -> {
            try {
                responding.put(place, Server.inspect(queries, place, endpoint));
                return List.of();
            } catch (ToolException e) {
                return List.of(Findings.refusal(place, e));
            }
        }));
        findings.addAll(jobs.finish());
        final Map<String, String> places = new HashMap<>();
        responding.forEach((place, server) -> {
            places.putIfAbsent(server.name(), place);
            final Server first = servers.putIfAbsent(server.name(), server);
            if (first != null && !first.started().equals(server.started())) {
                findings.add(new Finding(
                        "members",
                        null,
                        place + " and " + places.get(server.name()) + " are both node " + server.name(),
                        "Give each server its own pgraft.name or pgraft.node_id, and its own pgraft directory."));
                servers.put(place, server.named(place));
            }
        });
    }

    /** Finds a server that knows the leader, also if an election is in progress. */
    void awaitLeader(Duration limit) throws InterruptedException {
        Wait.until(limit, this::askForLeader);
    }

    Duration electionTime() {
        final long timeout = servers.values().stream()
                .filter(Server::isPreloaded)
                .mapToLong(Server::electionMillis)
                .max()
                .orElse(0);
        return Duration.ofMillis(Math.clamp(3 * timeout, 5000, 10_000));
    }

    /** Returns false if waiting can help. */
    private boolean askForLeader() {
        for (Server server : servers.values()) {
            if (server.isPreloaded() && !server.isWitness() && informed().isEmpty()) {
                try {
                    knowsLeader.put(
                            server.name(),
                            queries.rows(server.endpoint(), Queries.SHORT, "SELECT pgraft_get_leader() > 0 AS known")
                                    .get(0)
                                    .is("known"));
                } catch (ToolException e) {
                    // The check of this server reports the error.
                    knowsLeader.remove(server.name());
                }
            }
        }
        return knowsLeader.isEmpty() || informed().isPresent();
    }

    private Optional<Server> informed() {
        return knowsLeader.keySet().stream()
                .filter(knowsLeader::get)
                .findFirst()
                .map(servers::get);
    }

    /**
     * Connects to the other members.
     *
     * @param logins returns the login for them, given the server that has listed them
     * @param ofOperator whether that is the login of the operator, which members need not accept
     */
    void discover(UnaryOperator<Endpoint> logins, boolean ofOperator) throws InterruptedException {
        // After a restart without a majority, a member does not know the others.
        for (Server source : informed()
                .map(List::of)
                .orElseGet(() -> knowsLeader.keySet().stream().map(servers::get).toList())) {
            try {
                final List<Row> members = queries.rows(
                        source.endpoint(),
                        Queries.SHORT,
                        MEMBERS,
                        source.hasFailover() && informed().isPresent());
                if (!members.isEmpty()) {
                    final Endpoint login = logins.apply(source.endpoint());
                    members.stream()
                            .filter(member -> servers.values().stream().noneMatch(server -> is(server, member)))
                            .forEach(member ->
                                    jobs.start(member.text("name"), () -> visit(member, source, login, ofOperator)));
                    break;
                }
            } catch (ToolException e) {
                findings.add(Finding.on(
                        Finding.CHECK_FAILED,
                        source.name(),
                        "could not find the other members: " + Findings.reason(e),
                        null));
            }
        }
        findings.addAll(jobs.finish());
    }

    private static boolean is(Server server, Row member) {
        return server.isMember(member.text("name"), member.number("node_id"));
    }

    /** If no leader knows the port of a server, it is probably the same as that of the source. */
    private List<Finding> visit(Row member, Server source, Endpoint login, boolean ofOperator) {
        final String name = member.text("name");
        final String address = member.text("address");
        final boolean located = member.text("host") != null;
        String reason = "the address of its PostgreSQL server is unknown";
        try {
            final Server server = Server.inspect(
                    queries,
                    name,
                    located
                            ? login.at(member.text("host"), (int) member.number("port"))
                            : login.at(address, Integer.parseInt(source.setting("port"))));
            if (is(server, member) && server.setting("pgraft.cluster_id").equals(source.setting("pgraft.cluster_id"))) {
                servers.putIfAbsent(server.name(), server);
                return List.of();
            }
        } catch (ToolException e) {
            // A witness need not have the roles of the cluster, and the leader knows its state.
            if ("witness".equals(member.text("role"))) {
                return List.of();
            }
            if (located && !ofOperator) {
                return List.of(Findings.refusal(name, e));
            }
            reason = Findings.reason(e);
        }
        // With a leader or with failover, the servers report whom they do not reach.
        final int peerPort = (int) member.number("peer_port");
        if (informed().isEmpty() && !source.hasFailover() && !Ports.responds(address, peerPort)) {
            return List.of(new Finding(
                    "members",
                    name,
                    name + " does not respond at " + HostPort.format(address, peerPort),
                    "Check that its server is running, and that no firewall blocks the port."));
        }
        return List.of(notChecked(name, reason));
    }

    static Finding notChecked(String member, String reason) {
        return new Finding(
                Finding.CHECK_FAILED,
                member,
                member + " was not checked: " + reason + ". Run pgraft doctor on its machine, or add a --dsn for it."
                        + " If that machine is lost, replace it with pgraft join --replace.",
                null);
    }

    /** Returns all findings, each once. */
    List<Finding> check() throws InterruptedException {
        refreshDatabases();
        final Map<String, List<String>> poolers = new ConcurrentSkipListMap<>();
        for (Server server : servers.values()) {
            final ServerChecks checks = new ServerChecks(queries, server);
            if (server.isWitness()) {
                checkWitness(checks);
                continue;
            }
            jobs.start(server.name(), checks::own);
            if (server.hasFailover()) {
                jobs.start("the poolers of " + server.name(), () -> {
                    checks.poolers().ifPresent(names -> poolers.put(server.name(), names));
                    return List.of();
                });
            }
        }
        informed()
                .filter(Server::isSuperuser)
                .ifPresent(server -> jobs.start("the indexes", new IndexCheck(queries, server)::run));
        findings.addAll(jobs.finish());
        SameSettings.compare(
                servers.values().stream().filter(Server::isPreloaded).toList(), findings);
        comparePoolers(poolers);
        final Set<List<String>> seen = new HashSet<>();
        return findings.stream().filter(finding -> seen.add(finding.identity())).toList();
    }

    /** One server asks all. If that is not enough, each server is asked, so that the findings can name it. */
    private void refreshDatabases() throws InterruptedException {
        final Predicate<Server> canCheck = server -> server.hasFailover() && server.isSuperuser();
        final AtomicBoolean incomplete = new AtomicBoolean();
        // The leader knows where the standbys are.
        informed()
                .filter(canCheck)
                .ifPresent(server -> jobs.start("the databases", () -> {
                    incomplete.set(!new ServerChecks(queries, server).refreshDatabases(true));
                    return List.of();
                }));
        findings.addAll(jobs.finish());
        if (incomplete.get()) {
            servers.values().stream()
                    .filter(canCheck.and(server -> !server.isWitness()))
                    .forEach(server -> jobs.start(
                            "the databases of " + server.name(),
                            new ServerChecks(queries, server)::refreshOwnDatabases));
            findings.addAll(jobs.finish());
        }
    }

    private void checkWitness(ServerChecks checks) {
        final Server witness = checks.server();
        if (informed().isEmpty()) {
            findings.addAll(witness.ownProblems());
        }
        if (knowsLeader.isEmpty()) {
            findings.add(Finding.on(
                    Finding.CHECK_FAILED,
                    witness.name(),
                    "a witness cannot check the other members. Run pgraft doctor on one of them.",
                    null));
        }
        jobs.start("the settings of " + witness.name(), () -> checks.fromScript("changed_settings"));
        if (witness.isSuperuser()) {
            jobs.start("the service of " + witness.name(), () -> checks.fromScript("service"));
        }
    }

    private void comparePoolers(Map<String, List<String>> poolers) {
        for (String pooler :
                poolers.values().stream().flatMap(List::stream).sorted().toList()) {
            poolers.forEach((server, connected) -> {
                if (!connected.contains(pooler)) {
                    findings.add(new Finding(
                            "poolers",
                            server,
                            "the pooler " + pooler + " is not connected to " + server,
                            "It cannot use " + server
                                    + " after a failover. On its machine, repeat pgraft pooler setup"
                                    + " with the addresses of all servers."));
                }
            });
        }
    }

    /** The servers that have accepted the login. */
    List<String> checked() {
        return List.copyOf(servers.keySet());
    }
}
