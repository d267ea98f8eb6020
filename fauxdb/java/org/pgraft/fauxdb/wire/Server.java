package org.pgraft.fauxdb.wire;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.File;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.pgraft.fauxdb.command.Activity;
import org.pgraft.fauxdb.command.Client;
import org.pgraft.fauxdb.command.Dispatcher;
import org.pgraft.fauxdb.command.GroupQueues;
import org.pgraft.fauxdb.command.Operation;
import org.pgraft.fauxdb.command.Services;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.config.Share;
import org.pgraft.fauxdb.replica.Hello;

/**
 * Accepts clients. Event loops do the network I/O and never block. Each user has a pool of workers for each
 * {@link Dispatcher.Lane}. Their queues are bounded by max_connections, because a client has one command at a time.
 */
public final class Server {
    /** @param user null without a login */
    private record Workers(String user, Dispatcher.Lane lane) {}

    final Dispatcher dispatcher;
    final GroupQueues groups;
    final Activity activity;
    final Budget requests = new Budget(Hello.MAX_MESSAGE_SIZE);
    final Budget replies = new Budget(4L * Hello.MAX_MESSAGE_SIZE);
    final Budget heldReplies = new Budget(2L * Hello.MAX_MESSAGE_SIZE);

    /** The commands that are waiting or running. */
    final AtomicInteger commands = new AtomicInteger();

    private final Settings settings;
    private final SslContext tls;
    private final Map<Workers, ThreadPoolExecutor> workers = new ConcurrentHashMap<>();
    private final AtomicInteger connections = new AtomicInteger();
    private final AtomicLong accepted = new AtomicLong();

    /** Reads the key for TLS. */
    public Server(Services services) throws IOException {
        settings = services.settings();
        tls = settings.tlsKeyFile().isEmpty()
                ? null
                : SslContextBuilder.forServer(new File(settings.tlsCertificateFile()), new File(settings.tlsKeyFile()))
                        .build();
        dispatcher = new Dispatcher(services);
        groups = new GroupQueues(services, dispatcher);
        activity = services.activity();
    }

    private ThreadPoolExecutor threads(Dispatcher.Lane lane) {
        int all = settings.maxUserConnections();
        boolean repeats = lane == Dispatcher.Lane.REPEATS_SHORT_WRITE || lane == Dispatcher.Lane.REPEATS_LONG_WRITE;
        // One thread remains for the repeated writes that do not wait in PostgreSQL.
        int count = repeats ? Share.WAITING_WRITES.of(all) + 1 : all;
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                count, count, 1, TimeUnit.MINUTES, new LinkedBlockingQueue<>(), new DefaultThreadFactory("command"));
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    private ThreadPoolExecutor threads(Client client, Dispatcher.Lane lane) {
        return workers.computeIfAbsent(new Workers(client.user(), lane), key -> threads(lane));
    }

    Executor executor(Client client, Dispatcher.Lane lane) {
        return lane == Dispatcher.Lane.IMMEDIATE ? Runnable::run : threads(client, lane);
    }

    /** The same for the attempts of one operation, which leave the queue if it is canceled. */
    Executor executor(Client client, Dispatcher.Lane lane, Operation operation) {
        return lane == Dispatcher.Lane.IMMEDIATE
                ? Runnable::run
                : attempt -> operation.enqueue(
                        attempt,
                        threads(client, lane),
                        canceled -> threads(client, Dispatcher.Lane.CANCELED).execute(canceled));
    }

    boolean allowsLargeMessages(Client client) {
        return !settings.authentication() || client.isLoggedIn();
    }

    public int connections() {
        return connections.get();
    }

    /** Opens the port. */
    public void listen() throws IOException {
        int loops = Math.max(1, Runtime.getRuntime().availableProcessors() / 4);
        Throwable failure = new ServerBootstrap()
                .group(new MultiThreadIoEventLoopGroup(
                        loops, new DefaultThreadFactory("network"), NioIoHandler.newFactory()))
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        channel.closeFuture().addListener(closed -> connections.decrementAndGet());
                        // A command may still wait in a queue after its client has gone.
                        if (connections.incrementAndGet() > settings.maxConnections()
                                || commands.get() >= settings.maxConnections()) {
                            channel.close();
                            return;
                        }
                        if (tls != null) {
                            channel.pipeline().addLast(tls.newHandler(channel.alloc()));
                        }
                        channel.pipeline()
                                .addLast(new Traffic(activity))
                                .addLast(new Connection(
                                        Server.this,
                                        new Client(
                                                accepted.incrementAndGet(),
                                                NetUtil.toSocketAddressString(channel.localAddress()),
                                                NetUtil.toSocketAddressString(channel.remoteAddress()))));
                    }
                })
                .bind(settings.listenAddress(), settings.port())
                .awaitUninterruptibly()
                .cause();
        if (failure != null) {
            throw new IOException("could not listen on port " + settings.port() + ": " + failure.getMessage(), failure);
        }
    }
}
