package org.pgraft.tls;

import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Closes the connections of clients whose authority is no longer trusted. Thread-safe, without locks. */
final class AcceptedConnections {
    private static final Logger LOG = LoggerFactory.getLogger(AcceptedConnections.class);

    /** Members connect again with their new certificates. If all did so at once, the leases could expire. */
    private static final long SPREAD_MILLIS = 2000;

    private final Set<Channel> open = ConcurrentHashMap.newKeySet();
    private volatile List<X509Certificate> authorities = List.of();

    /** Called after the handshake. */
    void add(Channel channel) {
        open.add(channel);
        channel.closeFuture().addListener(closed -> open.remove(channel));
        check(channel);
    }

    void trust(List<X509Certificate> current) {
        authorities = current;
        open.forEach(this::check);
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

    /** The handshake has verified the signatures. */
    private boolean isTrusted(SslHandler tls) {
        try {
            for (Certificate each :
                    tls == null ? new Certificate[0] : tls.engine().getSession().getPeerCertificates()) {
                if (authorities.stream()
                        .anyMatch(authority -> authority.equals(each)
                                || authority
                                        .getSubjectX500Principal()
                                        .equals(((X509Certificate) each).getIssuerX500Principal()))) {
                    return true;
                }
            }
        } catch (SSLPeerUnverifiedException e) {
            LOG.debug("a connection has no certificate", e);
        }
        return false;
    }
}
