package org.pgraft.node.tls;

import java.net.SocketAddress;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.OptionalSslHandler;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandshakeCompletionEvent;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds TLS to the connections that the peer port accepts. The next handlers receive decrypted data, and nothing before
 * the client's certificate is verified. In the modes {@code accept} and {@code prefer}, the port also accepts
 * connections without TLS.
 *
 * <p>Thread-safe; runs on Netty's threads. The computations of TLS handshakes run on a separate thread, so that
 * unauthenticated clients do not delay the messages of the members.
 */
public final class TlsAcceptor {
    private static final Logger LOG = LoggerFactory.getLogger(TlsAcceptor.class);
    private static final int IDLE_SECONDS = 10;
    private static final long WARN_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Credentials credentials;
    private final Consumer<String> warnings;
    private final Executor handshakes;
    private final AtomicLong warnedAt = new AtomicLong(System.nanoTime() - WARN_INTERVAL_NANOS);

    public TlsAcceptor(Credentials credentials) {
        this(credentials, LOG::warn);
    }

    /** @param warnings receives a message when a handshake fails, at most every 10 seconds */
    TlsAcceptor(Credentials credentials, Consumer<String> warnings) {
        this.credentials = credentials;
        this.warnings = warnings;
        final ThreadFactory threads = task -> EngineThreads.daemon("pgraft-handshake", task);
        final ThreadPoolExecutor pool =
                new ThreadPoolExecutor(1, 1, IDLE_SECONDS, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), threads);
        pool.allowCoreThreadTimeOut(true);
        this.handshakes = pool;
    }

    /**
     * Adds the TLS handlers to a new connection. Must be called before any other handler that reads from it is added.
     */
    public void addTo(Channel accepted) {
        if (!credentials.mode().acceptsTls()) {
            return;
        }
        final SslContext tls = credentials.serverContext();
        final ChannelHandler handler = credentials.mode().acceptsPlaintext()
                ? new OptionalTls(tls)
                : tls.newHandler(accepted.alloc(), handshakes);
        accepted.pipeline().addLast(handler, new HandshakeListener());
    }

    /** Replaces itself by a TLS handler if the first bytes are a TLS handshake. */
    private final class OptionalTls extends OptionalSslHandler {
        OptionalTls(SslContext context) {
            super(context);
        }

        @Override
        protected SslHandler newSslHandler(ChannelHandlerContext context, SslContext tls) {
            return tls.newHandler(context.alloc(), handshakes);
        }
    }

    /** Records successful handshakes, and logs failed ones at a limited rate. */
    private final class HandshakeListener extends ChannelInboundHandlerAdapter {
        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake && !handshake.isSuccess()) {
                HandshakeFailure.describe(handshake.cause())
                        .ifPresent(reason -> warn(context.channel().remoteAddress(), reason));
            }
            if (SslHandshakeCompletionEvent.SUCCESS.equals(event)) {
                LOG.debug("completed a TLS handshake with {}", context.channel().remoteAddress());
                credentials.connections().add(context.channel());
            }
            context.fireUserEventTriggered(event);
        }

        private void warn(SocketAddress client, String reason) {
            final long now = System.nanoTime();
            final long before = warnedAt.get();
            if (now - before >= WARN_INTERVAL_NANOS && warnedAt.compareAndSet(before, now)) {
                warnings.accept("rejected a connection to the peer port from " + client + ": " + reason);
            }
        }
    }
}
