package org.pgraft.consensus.peer;

import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.ratis.thirdparty.io.grpc.EquivalentAddressGroup;
import org.apache.ratis.thirdparty.io.grpc.NameResolver;
import org.apache.ratis.thirdparty.io.grpc.NameResolverProvider;
import org.apache.ratis.thirdparty.io.grpc.NameResolverRegistry;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.StatusOr;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.shared.os.HostPort;

/**
 * Lets all gRPC clients in this process, also those of Ratis, resolve host names with {@link HostNames}. Thread-safe.
 */
final class PeerNameResolver extends NameResolver {
    private static final String SCHEME = "dns";

    /** gRPC's own resolver has 5. */
    private static final int PRIORITY = 6;

    private static final class Provider extends NameResolverProvider {
        @Override
        protected boolean isAvailable() {
            return true;
        }

        @Override
        protected int priority() {
            return PRIORITY;
        }

        @Override
        public String getDefaultScheme() {
            return SCHEME;
        }

        @Override
        public NameResolver newNameResolver(URI target, Args arguments) {
            return SCHEME.equals(target.getScheme())
                    ? new PeerNameResolver(target.getPath().substring(1))
                    : null;
        }
    }

    private final String authority;
    private final InetSocketAddress address;
    private volatile Listener2 listener;

    private PeerNameResolver(String authority) {
        this.authority = authority;
        this.address = HostPort.parse(authority);
    }

    static void install() {
        NameResolverRegistry.getDefaultRegistry().register(new Provider());
    }

    @Override
    public String getServiceAuthority() {
        return authority;
    }

    @Override
    public void start(Listener2 receiver) {
        listener = receiver;
        refresh();
    }

    @Override
    public void refresh() {
        HostNames.KNOWN
                .resolve(address.getHostString())
                .thenApply(found -> found.stream()
                        .map(host -> new EquivalentAddressGroup(new InetSocketAddress(host, address.getPort())))
                        .collect(Collectors.toList()))
                .whenComplete(this::report);
    }

    private void report(List<EquivalentAddressGroup> found, Throwable failure) {
        final Listener2 receiver = listener;
        if (receiver == null) {
            return;
        }
        if (failure == null) {
            receiver.onResult(ResolutionResult.newBuilder()
                    .setAddressesOrError(StatusOr.fromValue(found))
                    .build());
        } else {
            // the text of gRPC's own resolver
            receiver.onError(Status.UNAVAILABLE
                    .withDescription("Unable to resolve host " + address.getHostString())
                    .withCause(EngineThreads.cause(failure)));
        }
    }

    @Override
    public void shutdown() {
        listener = null;
    }
}
