package org.pgraft.pooler;

import java.util.List;
import java.util.Optional;
import org.pgraft.pooler.PgBouncer.Status;
import org.pgraft.pooler.ServerView.State;

/**
 * Applies {@link Routes} to both PgBouncers whenever a server has answered or failed, which happens at least once per
 * second.
 *
 * <p>Thread-safe. The lock is held while PgBouncer answers, but never while a server does.
 */
final class Router {
    private final Routes routes;
    private final PgBouncer writes;
    private final PgBouncer reads;

    /** The arguments of {@code pgraft_pooler_poll()}. Null means unknown. */
    record Report(boolean drained, String version, Boolean paused, Integer waitingClients) {}

    Router(Routes routes, PgBouncer writes, PgBouncer reads) {
        this.routes = routes;
        this.writes = writes;
        this.reads = reads;
    }

    /** Acts on the answer or the failure of a server, and returns what to report to it. */
    synchronized Report see(Address server, ServerView view) {
        routes.see(server, view, System.nanoTime());
        final Optional<List<Address>> primary = routes.forWrites(writes.servers());
        primary.ifPresent(
                route -> writes.follow(route, uses(writes, State.UNREACHABLE) || uses(writes, State.UNAVAILABLE)));
        // A standby is also unavailable during its promotion.
        routes.forReads(reads.servers(), primary)
                .ifPresent(route -> reads.follow(route, uses(reads, State.UNREACHABLE)));
        if (view.state() == State.PRIMARY || view.state() == State.STANDBY) {
            writes.endRefusedWaits(server);
            reads.endRefusedWaits(server);
        }

        final Optional<Address> closing = Optional.of(server).filter(any -> view.state() == State.CLOSING);
        final Optional<Status> writing = writes.status(closing);
        final Optional<Status> reading = reads.status(closing);
        // A PgBouncer that does not answer can be starting, and would then use the server.
        return new Report(
                writing.filter(Status::drained).isPresent()
                        && reading.filter(Status::drained).isPresent(),
                writing.map(Status::version).orElse(null),
                writing.map(Status::paused).orElse(null),
                writing.map(status -> status.waitingClients()
                                + reading.map(Status::waitingClients).orElse(0))
                        .orElse(null));
    }

    private boolean uses(PgBouncer pooler, State state) {
        return pooler.servers().stream().anyMatch(server -> routes.state(server) == state);
    }

    synchronized boolean hasPrimary() {
        return routes.primary().isPresent();
    }
}
