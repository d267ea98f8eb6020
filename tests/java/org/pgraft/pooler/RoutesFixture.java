package org.pgraft.pooler;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.pooler.ServerView.State;

/** An agent and the servers a, b and c. The first letter of a host name is its node. With sites, c is at its own. */
abstract class RoutesFixture {
    static final Address A = new Address("a", 5432);
    static final Address B = new Address("b", 5432);
    static final Address C = new Address("c", 5432);
    static final long MAX_LAG = 5;
    static final Optional<List<Address>> UNCHANGED = Optional.empty();

    /** What the servers report. */
    String members = "1=a:5432 2=b:5432 3=c:5432";

    String name = "orders";
    long generation;
    boolean hasSites;

    KnownCluster cluster;
    Routes routes;

    RoutesFixture() {
        start("", Map.of(), A, B, C);
    }

    final void start(String site, Map<String, String> saved, Address... given) {
        cluster = new KnownCluster(List.of(given), site, saved);
        routes = new Routes(cluster, MAX_LAG, 0);
    }

    static Optional<List<Address>> to(Address... servers) {
        return Optional.of(List.of(servers));
    }

    void see(Address server, ServerView view, long now) {
        final int node = server.host().charAt(0) - 'a' + 1;
        final ReportedMembers membership = new ReportedMembers(
                name,
                generation,
                node,
                hasSites && node == 3 ? "far" : "main",
                ReportedMembers.parse(members),
                ReportedMembers.parseRemoved(members));
        routes.see(server, view, Optional.of(membership).filter(any -> view.hasAnswered()), now);
    }

    void seeHealthyCluster() {
        see(A, new ServerView(State.PRIMARY, 2, 100), 0);
        see(B, new ServerView(State.STANDBY, 2, 100), 0);
        see(C, new ServerView(State.STANDBY, 2, 100), 0);
    }
}
