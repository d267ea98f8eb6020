package org.pgraft.harness;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToIntFunction;

/**
 * Keeps many connections to some ports open without sending a request. Connections that a node closes are opened again
 * immediately, by a background thread. All methods must be called from one thread.
 */
public final class IdleConnections implements AutoCloseable {
    private final List<InetSocketAddress> addresses;
    private final byte[] start;
    private final List<SocketChannel> connections = new ArrayList<>();
    private final int size;
    private final Thread thread;
    private volatile int opened;
    private volatile boolean stopped;
    private volatile IOException failure;

    /** Distributes the connections evenly over the peer ports of the nodes. */
    public IdleConnections(List<TestNode> nodes, int size) {
        this(nodes, NodeHost::raftPort, size);
    }

    /** As above, for another port, for example {@code NodeHost::serverPort}. */
    public IdleConnections(List<TestNode> nodes, ToIntFunction<NodeHost> port, int size) {
        this(
                nodes.stream()
                        .map(TestNode::host)
                        .map(host -> new InetSocketAddress(host.address(), port.applyAsInt(host)))
                        .toList(),
                size,
                new byte[0]);
    }

    /**
     * Distributes the connections evenly over some addresses.
     *
     * @param start each connection sends these bytes, for example an incomplete request
     */
    public IdleConnections(List<InetSocketAddress> addresses, int size, byte[] start) {
        this.addresses = addresses;
        this.start = start.clone();
        this.size = size;
        this.thread = new Thread(this::run, "idle connections");
        thread.start();
    }

    private void run() {
        try {
            for (int i = 0; i < size; i++) {
                connections.add(open(i));
                opened = connections.size();
            }
            ByteBuffer buffer = ByteBuffer.allocate(256);
            while (!stopped) {
                for (int i = 0; i < size && !stopped; i++) {
                    if (isClosed(connections.get(i), buffer)) {
                        connections.get(i).close();
                        connections.set(i, open(i));
                    }
                }
                Thread.sleep(20);
            }
        } catch (IOException e) {
            failure = e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private SocketChannel open(int number) throws IOException {
        SocketChannel channel = SocketChannel.open();
        channel.configureBlocking(false);
        try {
            channel.connect(addresses.get(number % addresses.size()));
        } catch (ConnectException e) {
            // The node is down. The channel is closed now, so the next round tries again.
            channel.close();
        }
        return channel;
    }

    private boolean isClosed(SocketChannel channel, ByteBuffer buffer) {
        try {
            buffer.clear();
            if (channel.isConnectionPending() && channel.finishConnect()) {
                channel.write(ByteBuffer.wrap(start));
            }
            return !channel.isConnectionPending() && channel.read(buffer) < 0;
        } catch (IOException e) {
            return true;
        }
    }

    /** Waits until all connections have been opened once. */
    public void awaitOpen() throws InterruptedException {
        Await.until("all connections are open", () -> opened >= size || failure != null);
        if (failure != null) {
            throw new AssertionError("cannot open the connections", failure);
        }
    }

    @Override
    public void close() throws IOException {
        stopped = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        for (SocketChannel channel : connections) {
            channel.close();
        }
        if (failure != null) {
            throw failure;
        }
    }
}
