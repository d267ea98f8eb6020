package org.pgraft.node.runtime;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Resolves the host names of members, and remembers their addresses. If no name server responds, the last known
 * addresses are used. The name server can have failed together with the primary, and the other members must then be
 * able to connect to each other.
 *
 * <p>Thread-safe, never blocks.
 */
public final class HostNames {
    /** The names and addresses that this process knows. */
    public static final HostNames KNOWN = new HostNames(InetAddress::getAllByName);

    /** How long to wait for a name server if addresses are known. */
    private static final long PATIENCE_MILLIS = 500;

    /** Resolves a host name. Can block. */
    public interface Resolver {
        InetAddress[] resolve(String host) throws UnknownHostException;
    }

    private final Resolver resolver;
    private final Executor threads;
    private final Map<String, Host> hosts = new ConcurrentHashMap<>();

    public HostNames(Resolver resolver) {
        this(resolver, EngineThreads.blocking("pgraft-resolver"));
    }

    HostNames(Resolver resolver, Executor threads) {
        this.resolver = resolver;
        this.threads = threads;
    }

    /**
     * Returns the addresses of a host, at least one. Never throws. The future fails if none is known, usually with an
     * {@link UnknownHostException} as the cause.
     */
    public CompletableFuture<List<InetAddress>> resolve(String name) {
        return hosts.computeIfAbsent(name, Host::new).resolve();
    }

    private final class Host {
        private final String name;
        private List<InetAddress> known = List.of();
        private CompletableFuture<List<InetAddress>> query = CompletableFuture.completedFuture(known);

        Host(String name) {
            this.name = name;
        }

        synchronized CompletableFuture<List<InetAddress>> resolve() {
            if (query.isDone()) {
                query = startQuery();
            }
            final List<InetAddress> last = known;
            return last.isEmpty()
                    ? query.copy()
                    : query.copy()
                            .completeOnTimeout(last, PATIENCE_MILLIS, TimeUnit.MILLISECONDS)
                            .exceptionally(failure -> last);
        }

        private CompletableFuture<List<InetAddress>> startQuery() {
            try {
                return CompletableFuture.supplyAsync(this::ask, threads);
            } catch (OutOfMemoryError e) {
                // No thread can be started, for example because sessions have reached the limit of processes. The
                // JVM has logged that.
                return CompletableFuture.failedFuture(e);
            }
        }

        private List<InetAddress> ask() {
            try {
                final List<InetAddress> found = List.of(resolver.resolve(name));
                synchronized (this) {
                    known = found;
                }
                return found;
            } catch (UnknownHostException e) {
                throw new CompletionException(e);
            }
        }
    }
}
