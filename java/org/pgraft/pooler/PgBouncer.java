package org.pgraft.pooler;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.pooler.Console.Pool;

/**
 * Makes one PgBouncer follow a route. Each call compares what it shall do with what it does, so the agent and PgBouncer
 * can restart at any time. The servers are in a file that PgBouncer's configuration includes.
 *
 * <p>Not thread-safe, except for {@link #release}.
 */
final class PgBouncer {
    private static final Pattern LINE = Pattern.compile("\\* = host=(\\S+) port=(\\d+)\n");
    private static final long LOGINS_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * As {@code server_connect_timeout}. After {@code suspend_timeout}, which is 10 seconds, PgBouncer would disconnect
     * waiting clients.
     */
    private static final long FIRST_LOGINS_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** PgBouncer looks for clients that have waited too long three times per second. */
    private static final Duration TIMEOUT_CHECK = Duration.ofMillis(500);

    private final RefusedPools refused = new RefusedPools();
    private final Path socket;
    private final Path file;
    private final Log log;
    private final Map<Address, ServerProbe> probes;

    private List<Address> servers = List.of();

    /** Whether the primary has changed since PgBouncer has last read the file. */
    private boolean replaced;

    /** Whether the connections to servers must be replaced, even if the route stays the same. */
    private boolean outdated;

    /** Null while there is no connection. The following fields belong to the connection. */
    private Console console;

    private String version;

    /** The route that PgBouncer follows; null if unknown. */
    private List<Address> applied;

    /**
     * What a PgBouncer does.
     *
     * @param paused null until the agent has paused or resumed it
     * @param drained whether it has no transaction on the server that closes, and starts none
     */
    record Status(String version, Boolean paused, int waitingClients, boolean drained) {}

    private interface Condition {
        boolean holds() throws IOException;
    }

    /**
     * @param name that of its files
     * @param directory contains the Unix socket, and the file with the servers
     * @param probes know the numeric addresses of the servers; other threads change this map
     */
    PgBouncer(String name, int port, Path directory, Map<Address, ServerProbe> probes) throws IOException {
        this.probes = probes;
        this.socket = directory.resolve(".s.PGSQL." + port);
        this.file = directory.resolve(name + ".servers");
        this.log = new Log(name);
        final Matcher line = LINE.matcher(Files.exists(file) ? Files.readString(file) : "");
        if (line.matches()) {
            servers = List.of(new Address(line.group(1), Integer.parseInt(line.group(2))));
        }
    }

    /** The servers that PgBouncer uses, or has used before its pause. */
    List<Address> servers() {
        return servers;
    }

    /**
     * Sends new transactions to the server in the list, or holds them back if it is empty. After an error, the next
     * call tries again.
     *
     * @param urgent whether a server that is in use has failed or can stop at once, so that logins are not awaited
     * @param otherPrimary whether a new route replaces the primary, so that open transactions cannot commit
     */
    void follow(List<Address> route, boolean urgent, boolean otherPrimary) {
        try {
            if (!route.isEmpty() && !route.equals(servers)) {
                write(route);
                replaced |= otherPrimary;
            }
            // PgBouncer starts when the file exists.
            if ((!route.equals(applied) || (outdated && !route.isEmpty())) && !servers.isEmpty()) {
                apply(route, urgent);
            }
        } catch (IOException e) {
            failed(e);
        }
    }

    /** Makes the next {@link #follow} replace the connections to servers. Open transactions continue. */
    void reconnect() {
        outdated = true;
    }

    /**
     * Disconnects the clients that wait for a lost server; see {@link ServerProbe}. Any thread may call this. It has
     * its own connection, because {@link #follow} can wait for seconds if more servers are lost.
     */
    void release(InetSocketAddress lost) {
        // A PgBouncer that has not started has no clients.
        if (!Files.exists(socket)) {
            return;
        }
        try (Console own = new Console(socket)) {
            own.endClientsOf(lost);
        } catch (IOException e) {
            log.change("could not control PgBouncer: " + e.getMessage());
        }
    }

    /**
     * Ends the sessions that {@link #follow} has left on an earlier primary, as it does before PgBouncer 1.24.
     *
     * @return false if the caller must try again
     */
    boolean endObsoleteSessions() {
        if (applied == null || applied.isEmpty()) {
            return false;
        }
        try {
            console.endObsoleteDatabases(addresses());
            return true;
        } catch (IOException e) {
            failed(e);
            return false;
        }
    }

    /** The numeric addresses of the server of the last route. Empty if the agent has stopped asking that server. */
    private List<InetSocketAddress> addresses() {
        final ServerProbe probe = probes.get(servers.getFirst());
        return probe == null ? List.of() : probe.addresses();
    }

    /** PgBouncer accepts an empty file, and would then refuse all clients. So the file is replaced in one step. */
    private void write(List<Address> route) throws IOException {
        final Path next = file.resolveSibling(file.getFileName() + ".new");
        Files.writeString(
                next,
                "* = host=" + route.get(0).host() + " port=" + route.get(0).port() + "\n");
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
        servers = route;
    }

    private void apply(List<Address> route, boolean urgent) throws IOException {
        connect();
        refused.clear();
        // Otherwise a client could begin a login just after the wait. In a pause, none does.
        final boolean suspendFirst = !urgent && !route.isEmpty() && applied != null && !applied.isEmpty();
        if (!urgent) {
            // This comes first because it fails if PgBouncer has restarted. Nothing would resume the new one.
            console.stopGrowth();
            if (suspendFirst) {
                console.suspend(false);
            }
            awaitLogins();
        }
        if (route.isEmpty()) {
            console.pause();
        } else {
            if (outdated) {
                console.reconnectAndReload();
                outdated = false;
            } else {
                console.reload();
            }
            if (!suspendFirst) {
                console.suspend(List.of().equals(applied));
            }
            // They cannot commit any more. On a frozen server, they would keep their places in the pool.
            if (replaced) {
                console.endObsoleteTransactions(addresses());
            }
            replaced = false;
            awaitFirstLogins();
            console.resume();
        }
        applied = route;
        log.change(route.isEmpty() ? "new transactions wait" : "new transactions use " + route);
    }

    /**
     * PAUSE, RECONNECT and RELOAD end logins in progress. PgBouncer counts them as failed, and then refuses clients
     * until the next login succeeds.
     */
    private void awaitLogins() throws IOException {
        waitWhile(() -> console.servers().starting() > 0, LOGINS_NANOS);
    }

    /**
     * The last login of a pool can have failed with the old server. Only a successful one makes PgBouncer stop refusing
     * its clients.
     */
    private void awaitFirstLogins() throws IOException {
        waitWhile(
                () -> observePools().stream().anyMatch(pool -> pool.lacksConnections() && !refused.contains(pool)),
                FIRST_LOGINS_NANOS);
    }

    private List<Pool> observePools() throws IOException {
        final List<Pool> pools = console.pools();
        refused.see(pools, System.nanoTime());
        return pools;
    }

    /**
     * Sends an error to the clients that wait in pools whose logins fail. PgBouncer has no command for the clients of
     * one pool. So this lowers {@code query_wait_timeout} for a moment, but not below the waits in other pools.
     *
     * @param working a server that has just answered. If logins fail because it is down, clients wait for the failover
     */
    void endRefusedWaits(Address working) {
        if (applied == null || !applied.contains(working)) {
            return;
        }
        try {
            final List<Pool> pools = observePools();
            final Duration limit = pools.stream()
                    .filter(pool -> !refused.contains(pool))
                    .map(Pool::longestWait)
                    .reduce(Duration.ZERO, (one, other) -> one.compareTo(other) > 0 ? one : other)
                    .plus(TIMEOUT_CHECK.multipliedBy(2));
            final Optional<Pool> first = pools.stream()
                    .filter(pool -> pool.longestWait().compareTo(limit) > 0)
                    .findFirst();
            if (first.isPresent()) {
                endWaits(first.get(), limit);
            }
        } catch (IOException e) {
            failed(e);
        }
    }

    private void endWaits(Pool pool, Duration limit) throws IOException {
        final Map<String, String> settings = console.settings();
        // With these limits, a pool can also lack connections because other pools have them all.
        if (!settings.get("max_db_connections").equals("0")
                || !settings.get("max_user_connections").equals("0")) {
            return;
        }
        log.change("the logins of " + pool.name() + " fail, so waiting clients get an error");
        console.limitWaits(Double.toString(limit.toMillis() / 1000.0));
        waitWhile(() -> observePools().stream().anyMatch(refused::contains), TIMEOUT_CHECK.toNanos());
        console.limitWaits(settings.get("query_wait_timeout"));
    }

    private static void waitWhile(Condition condition, long limitNanos) throws IOException {
        final long begin = System.nanoTime();
        while (condition.holds() && System.nanoTime() - begin < limitNanos) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    /**
     * Returns nothing if PgBouncer does not answer.
     *
     * @param closing the server for {@link Status#drained}, if one waits for that
     */
    Optional<Status> status(Optional<ServerProbe> closing) {
        if (servers.isEmpty()) {
            return Optional.empty();
        }
        try {
            connect();
            final Boolean paused = applied == null ? null : applied.isEmpty();
            final int waiting =
                    observePools().stream().mapToInt(Pool::waitingClients).sum();
            return Optional.of(new Status(version, paused, waiting, closing.isPresent() && isDrained(closing.get())));
        } catch (IOException e) {
            failed(e);
            return Optional.empty();
        }
    }

    private boolean isDrained(ServerProbe closing) throws IOException {
        final List<InetSocketAddress> used = console.servers().active();
        return servers.contains(closing.server())
                ? List.of().equals(applied) && used.isEmpty()
                : Collections.disjoint(used, closing.addresses());
    }

    private void connect() throws IOException {
        if (console == null) {
            console = new Console(socket);
            version = console.version();
        }
    }

    /** A PgBouncer that has restarted is not paused any more. */
    private void failed(IOException error) {
        final boolean starting = version == null && error instanceof SocketException;
        log.change(starting ? "waiting for PgBouncer to start" : "could not control PgBouncer: " + error.getMessage());
        if (console != null) {
            console.close();
        }
        console = null;
        applied = null;
    }
}
