package org.pgraft.worker.http;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.apache.ratis.thirdparty.io.netty.bootstrap.ServerBootstrap;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.buffer.Unpooled;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFutureListener;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInitializer;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelOption;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.apache.ratis.thirdparty.io.netty.channel.nio.NioEventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.socket.ChannelInputShutdownEvent;
import org.apache.ratis.thirdparty.io.netty.channel.socket.SocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.handler.codec.DecoderException;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.DefaultFullHttpResponse;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.FullHttpResponse;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpObject;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpRequest;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpRequestDecoder;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpResponseEncoder;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpResponseStatus;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.HttpVersion;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http.QueryStringDecoder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.thirdparty.io.netty.util.concurrent.DefaultThreadFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An HTTP server for untrusted clients. No thread waits for a client, so slow clients do not delay others. Each
 * connection serves one request, within limits of size and time. The number of connections is limited, too, because the
 * Raft log needs file descriptors. At the limit, the host with the most connections loses its oldest one.
 *
 * <p>Threads: one for all connections. Any thread may call the methods.
 */
final class HttpPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HttpPort.class);

    private static final String[] PROTOCOLS = {"TLSv1.3", "TLSv1.2"};

    /** The first byte that a client of TLS sends. */
    private static final byte TLS_HANDSHAKE = 22;

    private static final int CONNECTION_SECONDS = 30;
    private static final long WARN_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final int connectionsMax;
    private final Optional<SSLContext> tls;
    private final Function<PageRequest, CompletableFuture<PageResponse>> pages;
    private final EventLoopGroup thread = new NioEventLoopGroup(1, new DefaultThreadFactory("pgraft-http", true));
    private final Channel listening;

    /** The host of each connection, in the order of arrival. */
    private final Map<Channel, InetAddress> connections = new LinkedHashMap<>();

    private long warningDue = System.nanoTime();

    /**
     * Opens the port.
     *
     * @param tls if present, only health checks are answered without it
     * @param pages returns the response to a request; must not block
     */
    HttpPort(
            InetSocketAddress address,
            Optional<SSLContext> tls,
            int connectionsMax,
            Function<PageRequest, CompletableFuture<PageResponse>> pages)
            throws IOException {
        this.connectionsMax = connectionsMax;
        this.tls = tls;
        this.pages = pages;
        final ChannelFuture bound = new ServerBootstrap()
                .group(thread)
                .channel(NioServerSocketChannel.class)
                // Programs such as nc end their output after the request.
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        accept(channel);
                    }
                })
                .bind(address)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            close();
            throw bound.cause() instanceof IOException e
                    ? e
                    : new IOException(bound.cause().toString(), bound.cause());
        }
        listening = bound.channel();
    }

    private void accept(SocketChannel channel) {
        if (connections.size() >= connectionsMax) {
            closeOldest();
        }
        connections.put(channel, channel.remoteAddress().getAddress());
        final Future<?> timeout = thread.schedule(() -> abort(channel), CONNECTION_SECONDS, TimeUnit.SECONDS);
        channel.closeFuture().addListener(closed -> {
            timeout.cancel(false);
            connections.remove(channel);
        });
        if (tls.isPresent()) {
            channel.pipeline().addLast(new TlsDetector());
        }
        channel.pipeline().addLast(new HttpRequestDecoder(), new HttpResponseEncoder(), new Exchange());
    }

    private void closeOldest() {
        final Map<InetAddress, Integer> counts = new HashMap<>();
        connections.values().forEach(host -> counts.merge(host, 1, Integer::sum));
        final Map.Entry<Channel, InetAddress> oldest = connections.entrySet().stream()
                .reduce((first, later) -> counts.get(later.getValue()) > counts.get(first.getValue()) ? later : first)
                .orElseThrow();
        if (System.nanoTime() - warningDue >= 0) {
            warningDue = System.nanoTime() + WARN_INTERVAL_NANOS;
            LOG.warn(
                    "the metrics port has reached its limit of {} connections; closing connections from {}",
                    connectionsMax,
                    oldest.getValue().getHostAddress());
        }
        abort(oldest.getKey());
    }

    /** Closes a connection at once. TLS would first wait until it has sent its last message. */
    private static void abort(Channel channel) {
        channel.unsafe().close(channel.voidPromise());
    }

    int port() {
        return ((InetSocketAddress) listening.localAddress()).getPort();
    }

    /** Closes the port and all connections. */
    @Override
    public void close() {
        thread.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.SECONDS);
    }

    /** Begins TLS if the client does. For a health check, the handshake would be most of the work. */
    private final class TlsDetector extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            if (message instanceof ByteBuf bytes && bytes.getByte(bytes.readerIndex()) == TLS_HANDSHAKE) {
                final SSLEngine engine = tls.orElseThrow().createSSLEngine();
                engine.setUseClientMode(false);
                engine.setEnabledProtocols(PROTOCOLS);
                context.pipeline().addAfter(context.name(), null, new SslHandler(engine));
            }
            context.fireChannelRead(message);
            context.pipeline().remove(this);
        }
    }

    /** Answers the first request of a connection, and discards what follows. */
    private final class Exchange extends SimpleChannelInboundHandler<HttpObject> {
        private boolean received;

        @Override
        protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
            if (received || !(message instanceof HttpRequest request)) {
                return;
            }
            received = true;
            final boolean head = request.method().name().equals("HEAD");
            final Optional<PageRequest> page = parse(request);
            final boolean lacksTls = tls.isPresent() && context.pipeline().get(SslHandler.class) == null;
            if (lacksTls && page.filter(PageRequest::isHealthCheck).isEmpty()) {
                abort(context.channel());
                return;
            }
            page.map(parsed -> CompletableFuture.completedFuture(parsed).thenCompose(pages))
                    .orElseGet(() -> CompletableFuture.completedFuture(PageResponse.of(PageResponse.BAD_REQUEST)))
                    .exceptionally(this::failed)
                    .thenAccept(response -> send(context, response, head));
        }

        /** Returns nothing if the request is malformed or too long. */
        private Optional<PageRequest> parse(HttpRequest request) {
            try {
                // A request can also name the server, as in "GET http://server/health".
                final QueryStringDecoder target =
                        new QueryStringDecoder(request.uri().replaceFirst("^https?://[^/?]*", ""));
                return request.decoderResult().isFailure()
                        ? Optional.empty()
                        : Optional.of(new PageRequest(
                                request.method().name(),
                                target.path(),
                                target.parameters(),
                                request.headers().get("Authorization", ""),
                                request.headers().get("Accept", "")));
            } catch (IllegalArgumentException e) {
                // An escape sequence is invalid.
                return Optional.empty();
            }
        }

        private PageResponse failed(Throwable cause) {
            LOG.warn("could not answer a request on the metrics port", cause);
            return PageResponse.of(PageResponse.FAILED);
        }

        private void send(ChannelHandlerContext context, PageResponse response, boolean head) {
            final byte[] body = response.body().getBytes(StandardCharsets.UTF_8);
            final FullHttpResponse message = new DefaultFullHttpResponse(
                    HttpVersion.HTTP_1_1,
                    HttpResponseStatus.valueOf(response.status()),
                    head ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(body));
            response.headers().forEach(header -> message.headers().add(header.getKey(), header.getValue()));
            message.headers().setInt("Content-Length", body.length).set("Connection", "close");
            context.writeAndFlush(message).addListener(ChannelFutureListener.CLOSE);
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof ChannelInputShutdownEvent && !received) {
                abort(context.channel());
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            // Any client can cause these exceptions, so they must not fill the log.
            if (cause instanceof IOException || cause instanceof DecoderException) {
                LOG.debug("closing a connection to the metrics port: {}", cause.toString());
            } else {
                LOG.warn("closing a connection to the metrics port", cause);
            }
            abort(context.channel());
        }
    }
}
