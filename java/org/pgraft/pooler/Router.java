package org.pgraft.pooler;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.pgraft.pooler.PgBouncer.Status;
import org.pgraft.pooler.ServerView.State;
import org.pgraft.shared.os.HeapGrowth;

/**
 * Applies {@link Routes} to the PgBouncers whenever a server has answered or failed, which happens at least once per
 * second. Keeps one {@link ServerSession} running for each contact.
 *
 * <p>Thread-safe. The lock is held while PgBouncer answers, but never while a server does.
 */
final class Router {
    private final AgentSettings settings;
    private final KnownCluster cluster;
    private final ClusterFile file;
    private final Routes routes;
    private final PgBouncer writes;
    private final PgBouncer reads;
    private final SessionPort sessionPort;
    private final HeapGrowth heap = new HeapGrowth(0);

    /** The probe of each running session. Changed under the lock; the thread of the session port reads it without. */
    private final Map<Address, ServerProbe> sessions = new ConcurrentHashMap<>();

    /** The arguments of {@code pgraft_pooler_poll()}. Null means unknown. */
    record Report(boolean drained, String version, Boolean paused, Integer waitingClients) {}

    /** @param state the directory with the sockets of the PgBouncers, and with the files that the agent writes */
    Router(AgentSettings settings, Path state) throws IOException {
        this.settings = settings;
        file = new ClusterFile(state.resolve(ClusterFile.NAME), settings.setup());
        cluster = new KnownCluster(settings.servers(), settings.site(), file.read());
        // Names such as app1 and app2 have consecutive values, so their poolers read from different standbys.
        routes =
                new Routes(cluster, settings.maxLag().toNanos(), settings.name().hashCode());
        writes = new PgBouncer("writes", settings.writePort(), state, sessions);
        reads = new PgBouncer("reads", settings.readPort(), state, sessions);
        sessionPort = new SessionPort(new PgBouncer("sessions", settings.sessionPort(), state, sessions));
        PoolerAgent.start("sessions", sessionPort::run);
    }

    /** Starts the sessions that are missing. */
    synchronized void startSessions() {
        for (Address server : routes.contacts()) {
            if (!sessions.containsKey(server)) {
                final ServerProbe probe = new ServerProbe(server);
                sessions.put(server, probe);
                PoolerAgent.start(server.toString(), new ServerSession(probe, settings, this)::run);
            }
        }
    }

    /** Whether the session for an address is still needed. If it is not, the session must end. */
    synchronized boolean keepsSession(Address server) {
        if (!routes.contacts().contains(server)) {
            sessions.remove(server);
        }
        return sessions.containsKey(server);
    }

    /** Why a server with this answer is not used; empty if it can be. */
    synchronized Optional<String> objection(Optional<ReportedMembers> membership) {
        return membership.isPresent()
                ? cluster.objection(membership.get())
                : Optional.of("it has not yet confirmed its membership and its data with a leader");
    }

    /** Disconnects the clients that wait for a lost server. Does not need the lock. */
    void release(InetSocketAddress lost) {
        sessionPort.release(lost);
        writes.release(lost);
        reads.release(lost);
    }

    /**
     * Acts on the answer or the failure of a server, and returns what to report to it.
     *
     * @param reconnect whether {@code pgraft_pooler_reconnect()} was called
     */
    synchronized Report see(
            ServerProbe from, ServerView view, Optional<ReportedMembers> membership, boolean reconnect) {
        final Address server = from.server();
        if (reconnect) {
            // A standby that has not replayed the migration would prepare the old statements again.
            routes.forgetPositions();
            sessionPort.reconnect();
            writes.reconnect();
            reads.reconnect();
        }
        routes.see(server, view, membership, System.nanoTime());
        // First, so that an agent which restarts cannot return to an earlier generation.
        file.write(cluster.saved());
        startSessions();
        final Optional<List<Address>> primary = routes.forWrites(writes.servers());
        primary.ifPresent(route -> sessionPort.follow(route, replacesPrimary(sessionPort.servers(), route)));
        primary.ifPresent(route -> writes.follow(
                route,
                uses(writes, State.UNREACHABLE) || uses(writes, State.UNAVAILABLE),
                replacesPrimary(writes.servers(), route)));
        // A standby is also unavailable during its promotion.
        routes.forReads(reads.servers(), primary)
                .ifPresent(route -> reads.follow(route, uses(reads, State.UNREACHABLE), false));
        if (view.state() == State.PRIMARY || view.state() == State.STANDBY) {
            writes.endRefusedWaits(server);
            reads.endRefusedWaits(server);
        }
        // Not without a primary, because the pause could delay the next route.
        if (view.state() == State.PRIMARY) {
            heap.collectIfGrown();
        }

        final Optional<ServerProbe> closing = Optional.of(from).filter(any -> view.state() == State.CLOSING);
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

    /** False if the route leads to the same server at another address. */
    private boolean replacesPrimary(List<Address> before, List<Address> route) {
        return route.stream().noneMatch(next -> before.stream().anyMatch(last -> cluster.isSameServer(last, next)));
    }

    private boolean uses(PgBouncer pooler, State state) {
        return pooler.servers().stream().anyMatch(server -> routes.state(server) == state);
    }

    synchronized boolean hasPrimary() {
        return routes.primary().isPresent();
    }
}
