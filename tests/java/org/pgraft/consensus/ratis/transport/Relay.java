package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/** Forwards connections to a port of this machine, until they are cut. */
final class Relay implements AutoCloseable {
    private final ServerSocket listening = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private final Set<Socket> silent = ConcurrentHashMap.newKeySet();
    private final AtomicInteger accepted = new AtomicInteger();
    private final int target;

    Relay(int target) throws IOException {
        this.target = target;
        start(this::accept);
    }

    int port() {
        return listening.getLocalPort();
    }

    /** The number of connections so far. */
    int accepted() {
        return accepted.get();
    }

    /** Both ends of the present connections. */
    List<Socket> sockets() {
        return List.copyOf(sockets);
    }

    /** Closes all connections. New ones are forwarded. */
    void cut() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
            sockets.remove(socket);
        }
    }

    /** Lets the present connections lose all data, as after a firewall has forgotten them. New ones are forwarded. */
    void silence() {
        silent.addAll(sockets);
    }

    @Override
    public void close() throws IOException {
        listening.close();
        cut();
    }

    /** A task that ends with an exception when a socket is closed. */
    @FunctionalInterface
    private interface Task {
        void run() throws IOException;
    }

    private static void start(Task task) {
        final Thread thread = new Thread(
                () -> {
                    try {
                        task.run();
                    } catch (IOException e) {
                        // The connection has ended.
                    }
                },
                "relay");
        thread.setDaemon(true);
        thread.start();
    }

    private void accept() throws IOException {
        while (true) {
            final Socket client = listening.accept();
            accepted.incrementAndGet();
            sockets.add(client);
            start(() -> forward(client));
        }
    }

    private void forward(Socket client) throws IOException {
        try (client;
                Socket server = new Socket(InetAddress.getLoopbackAddress(), target)) {
            sockets.add(server);
            start(() -> copy(server, client));
            copy(client, server);
        }
    }

    private void copy(Socket from, Socket to) throws IOException {
        try (from;
                to) {
            final InputStream in = from.getInputStream();
            final byte[] data = new byte[8192];
            for (int length = in.read(data); length > 0; length = in.read(data)) {
                if (!silent.contains(from)) {
                    to.getOutputStream().write(data, 0, length);
                }
            }
        }
    }
}
