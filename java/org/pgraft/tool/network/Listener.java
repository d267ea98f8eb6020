package org.pgraft.tool.network;

import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;

/** Accepts connections in place of a server that does not listen yet, and closes them without reading. */
final class Listener implements AutoCloseable {
    private final List<ServerSocket> sockets = new ArrayList<>();

    /** Does nothing if this listener or a server listens there already. */
    void open(String host, int port) throws IOException {
        final ServerSocket socket = new ServerSocket();
        sockets.add(socket);
        try {
            socket.bind(new InetSocketAddress(host, port));
        } catch (BindException e) {
            if (Ports.responds(host, port)) {
                return;
            }
            throw ToolException.failed(
                    "could not listen on " + HostPort.format(host, port) + ": " + e.getMessage(),
                    "Choose another port, or stop the program that uses this one.");
        }
        // The members can still try to reach a lost server at this address, and would fill the queue.
        final Thread thread = new Thread(() -> accept(socket), "listener");
        thread.setDaemon(true);
        thread.start();
    }

    private static void accept(ServerSocket socket) {
        try {
            while (!socket.isClosed()) {
                socket.accept().close();
            }
        } catch (IOException e) {
            if (!socket.isClosed()) {
                Output.warn("could not accept a connection: " + e.getMessage());
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (ServerSocket socket : sockets) {
            socket.close();
        }
    }
}
