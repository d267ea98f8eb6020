package org.pgraft.database.failover;

import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.os.HostPort;

/**
 * Resolves the host name of the primary for the WAL receiver. That process cannot be ended while it waits for a name
 * server, so an election would wait, too.
 *
 * <p>One thread calls the methods. They do not block.
 */
final class PrimaryHost {
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The connection string has a limited size. */
    private static final int ADDRESSES_MAX = 3;

    /** The addresses of a host name, as far as they are known. */
    private static final class Addresses {
        volatile List<String> known = List.of();
        volatile boolean busy;
        volatile boolean failed;
        long dueNanos = Long.MIN_VALUE;
    }

    private final FailoverSettings settings;
    private final Supplier<String> role;
    private final String ownSlot;
    private final HostNames names;
    private final Runnable resolved;
    private final BootClock clock;
    private final Map<String, Addresses> hosts = new HashMap<>();

    /**
     * @param role see {@link ClusterAccess#replicationRole}
     * @param resolved called on any thread when a host name was resolved
     */
    PrimaryHost(
            FailoverSettings settings,
            Supplier<String> role,
            String ownSlot,
            HostNames names,
            Runnable resolved,
            BootClock clock) {
        this.settings = settings;
        this.role = role;
        this.ownSlot = ownSlot;
        this.names = names;
        this.resolved = resolved;
        this.clock = clock;
    }

    /**
     * Returns the connection string for replication; empty if there is no primary, or its host name is not resolved
     * yet.
     *
     * @param address {@code host:port} of the primary, may be empty
     * @param connected whether this server receives data from the primary. Otherwise its host may have another address
     *     now
     */
    String connection(String address, boolean connected) {
        final String host = address.isEmpty() ? "" : HostPort.parse(address).getHostString();
        if (host.isEmpty() || HostPort.isAddress(host)) {
            return withRole(settings.connection(address, ownSlot));
        }
        final Addresses addresses = hosts.computeIfAbsent(host, none -> new Addresses());
        final long now = clock.nanos();
        if (!addresses.busy && now >= addresses.dueNanos && !(connected && !addresses.known.isEmpty())) {
            addresses.busy = true;
            addresses.dueNanos = now + INTERVAL_NANOS;
            names.resolve(host).whenComplete((found, failure) -> remember(addresses, found));
        }
        return addresses.known.isEmpty() ? "" : withRole(settings.connection(address, addresses.known, ownSlot));
    }

    /** Name of this server's replication slot on the primary. */
    String slot() {
        return ownSlot;
    }

    /** Completes a connection string, unless it is empty. The role changes with each rotation of the credentials. */
    String withRole(String connection) {
        final String name = role.get();
        return connection.isEmpty() || name.isEmpty() ? connection : connection + " user=" + name;
    }

    /** Whether the host name of the primary could not be resolved. */
    boolean isUnknown(String address) {
        final Addresses addresses =
                address.isEmpty() ? null : hosts.get(HostPort.parse(address).getHostString());
        return addresses != null && addresses.failed && addresses.known.isEmpty();
    }

    /** @param found null if the host name could not be resolved; the last addresses may still be right */
    private void remember(Addresses addresses, List<InetAddress> found) {
        if (found == null) {
            addresses.failed = true;
        } else {
            addresses.known = found.stream()
                    .map(InetAddress::getHostAddress)
                    .limit(ADDRESSES_MAX)
                    .toList();
        }
        addresses.busy = false;
        resolved.run();
    }
}
