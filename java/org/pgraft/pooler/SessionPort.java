package org.pgraft.pooler;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Makes the PgBouncer with session pooling follow the primary. No server waits for its sessions; they end when there is
 * another primary. It has a separate thread, so that it cannot delay the other ports either.
 *
 * <p>Threads: only that in {@link #run} uses the PgBouncer. One other thread at a time calls the other methods.
 */
final class SessionPort {
    private final PgBouncer pooler;
    private final Semaphore changes = new Semaphore(0);
    private final AtomicBoolean outdated = new AtomicBoolean();
    private volatile Route route;
    private List<Address> servers;
    private long primaries;

    /** @param primaries counts the changes of the primary, because the thread can skip routes */
    private record Route(List<Address> servers, long primaries) {}

    SessionPort(PgBouncer pooler) {
        this.pooler = pooler;
        this.servers = pooler.servers();
    }

    /** The last servers that sessions were sent to. */
    List<Address> servers() {
        return servers;
    }

    /**
     * Sends new sessions to these servers, or holds them back if there is none. Does not block.
     *
     * @param otherPrimary whether they replace the primary, so that open sessions must end
     */
    void follow(List<Address> next, boolean otherPrimary) {
        if (!next.isEmpty() && !next.equals(servers)) {
            servers = next;
            primaries += otherPrimary ? 1 : 0;
        }
        route = new Route(next, primaries);
        changes.release();
    }

    /** As {@link PgBouncer#reconnect}. Does not block. */
    void reconnect() {
        outdated.set(true);
    }

    /** As {@link PgBouncer#release}, which any thread may call. */
    void release(InetSocketAddress lost) {
        pooler.release(lost);
    }

    /** Never returns. */
    void run() throws InterruptedException {
        long ended = 0;
        while (true) {
            changes.acquire();
            changes.drainPermits();
            if (outdated.getAndSet(false)) {
                pooler.reconnect();
            }
            final Route wanted = route;
            final boolean replaced = wanted.primaries() != ended;
            // The server does not wait for this pause. And each client causes logins, so they may never end.
            pooler.follow(wanted.servers(), wanted.servers().isEmpty(), replaced);
            if (replaced && pooler.endObsoleteSessions()) {
                ended = wanted.primaries();
            }
            wanted.servers().forEach(pooler::endRefusedWaits);
        }
    }
}
