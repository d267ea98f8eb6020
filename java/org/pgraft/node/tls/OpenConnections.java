package org.pgraft.node.tls;

import java.security.GeneralSecurityException;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.DelegatingSslContext;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.thirdparty.io.netty.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes the connections whose peer has a certificate of an authority that is no longer trusted. This includes outgoing
 * ones, because such a peer could keep them open. Thread-safe, without locks.
 */
final class OpenConnections {
    private static final Logger LOG = LoggerFactory.getLogger(OpenConnections.class);

    /** Members connect again with their new certificates. If all did so at once, the leases could expire. */
    private static final long SPREAD_MILLIS = 2000;

    private final Set<Channel> open = ConcurrentHashMap.newKeySet();
    private volatile List<X509Certificate> authorities = List.of();
    private volatile boolean hasRemoved;

    /** Called after the handshake. */
    void add(Channel channel) {
        open.add(channel);
        channel.closeFuture().addListener(closed -> open.remove(channel));
        // The authorities can have changed during the handshake.
        if (hasRemoved) {
            check(channel);
        }
    }

    /** Returns a context that adds its connections. */
    SslContext observe(SslContext context) {
        return new DelegatingSslContext(context) {
            @Override
            protected void initEngine(SSLEngine engine) {}

            @Override
            protected void initHandler(SslHandler handler) {
                final Future<Channel> handshake = handler.handshakeFuture();
                handshake.addListener(done -> {
                    if (handshake.isSuccess()) {
                        add(handshake.getNow());
                    }
                });
            }
        };
    }

    void trust(List<X509Certificate> current) {
        final boolean removes = !current.containsAll(authorities);
        authorities = current;
        if (removes) {
            hasRemoved = true;
            open.forEach(this::check);
        }
    }

    private void check(Channel channel) {
        if (!isTrusted(channel.pipeline().get(SslHandler.class))) {
            channel.eventLoop()
                    .schedule(
                            () -> channel.close(),
                            ThreadLocalRandom.current().nextLong(SPREAD_MILLIS),
                            TimeUnit.MILLISECONDS);
        }
    }

    private boolean isTrusted(SslHandler tls) {
        try {
            final Certificate[] chain =
                    tls == null ? new Certificate[0] : tls.engine().getSession().getPeerCertificates();
            for (int i = 0; i < chain.length; i++) {
                final X509Certificate each = (X509Certificate) chain[i];
                // The handshake has verified the first certificate. A peer can append any others.
                if (i > 0) {
                    chain[i - 1].verify(each.getPublicKey());
                }
                for (X509Certificate authority : authorities) {
                    if (authority.equals(each)) {
                        return true;
                    }
                    if (authority.getSubjectX500Principal().equals(each.getIssuerX500Principal())) {
                        if (i > 0) {
                            each.verify(authority.getPublicKey());
                        }
                        return true;
                    }
                }
            }
        } catch (SSLPeerUnverifiedException | GeneralSecurityException e) {
            LOG.debug("a connection has no valid certificate", e);
        }
        return false;
    }
}
