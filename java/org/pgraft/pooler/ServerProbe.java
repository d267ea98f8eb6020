package org.pgraft.pooler;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;

/**
 * Checks whether a silent server is lost. The kernel accepts connections for a server that is busy or frozen, but not
 * if the machine or the network has failed.
 *
 * <p>TCP keepalives end the connections to a lost server only if they have no data on the way. {@code tcp_user_timeout}
 * would end the others, but also each connection whose peer does not read for that time, such as a {@code COPY} that
 * waits for a lock.
 *
 * <p>Thread-safe.
 */
final class ServerProbe {
    /** The kernel repeats a lost request after a second. */
    private static final int CONNECT_MILLIS = 1500;

    private final Address server;
    private volatile List<InetSocketAddress> addresses = List.of();

    ServerProbe(Address server) {
        this.server = server;
    }

    Address server() {
        return server;
    }

    /** The numeric addresses from the last {@link #lookUp}, as PgBouncer shows them. */
    List<InetSocketAddress> addresses() {
        return addresses;
    }

    /** Looks up the name before a session. It can have another address, or none, when the server is lost. */
    void lookUp() {
        try {
            addresses = Arrays.stream(InetAddress.getAllByName(server.host()))
                    .map(address -> new InetSocketAddress(address, server.port()))
                    .toList();
        } catch (UnknownHostException e) {
            // The login reports this. Open connections still use the last addresses.
        }
    }

    /** The addresses of the server that accept no connection. Takes up to 1.5 seconds for each. */
    List<InetSocketAddress> lost() {
        return addresses.stream().filter(address -> !accepts(address)).toList();
    }

    private static boolean accepts(InetSocketAddress address) {
        try (Socket socket = new Socket()) {
            socket.connect(address, CONNECT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
