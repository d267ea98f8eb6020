package org.pgraft.consensus.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.harness.Ports;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.node.tls.TlsAcceptor;

/** A peer port on the loopback address. */
public record TestPort(PeerPort port, InetSocketAddress address) implements AutoCloseable {
    public static final UUID CLUSTER = RaftGroup.idOf("pgraft");

    /** Returns each request as its response. */
    public static final PeerPort.Handler ECHO = (request, timeout) -> CompletableFuture.completedFuture(request);

    /** Opens a free port without TLS. */
    public static TestPort open(PeerPort.Handler handler) throws IOException {
        return open(Ports.take(), TestAuthority.none(), handler);
    }

    public static TestPort open(int number, Credentials credentials, PeerPort.Handler handler) throws IOException {
        return open(
                number,
                new ConnectionLimiter(
                        ConnectionLimiter.Limits.ofThisProcess(),
                        System::nanoTime,
                        new TlsAcceptor(credentials)::addTo),
                handler);
    }

    static TestPort open(int number, ConnectionLimiter limiter, PeerPort.Handler handler) throws IOException {
        InetSocketAddress address = new InetSocketAddress("127.0.0.1", number);
        PeerPort port = new PeerPort(address, CLUSTER, limiter);
        port.serve(handler);
        return new TestPort(port, address);
    }

    public int number() {
        return address.getPort();
    }

    @Override
    public void close() {
        port.close();
    }
}
