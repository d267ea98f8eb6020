package org.pgraft.node.tls;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.apache.ratis.thirdparty.io.grpc.util.AdvancedTlsX509KeyManager;
import org.apache.ratis.thirdparty.io.grpc.util.AdvancedTlsX509TrustManager;
import org.apache.ratis.thirdparty.io.netty.handler.codec.http2.Http2SecurityUtil;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.ApplicationProtocolConfig;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.ClientAuth;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.JdkSslContext;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SupportedCipherSuiteFilter;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.shared.os.ConfigException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates for TLS between members: the certificate and key of this node, and the authorities that it trusts.
 * Both sides of a connection present a certificate (mutual TLS). The client also checks that the server's certificate
 * matches the address (RFC 2818).
 *
 * <p>{@link #reload} replaces the certificates for new connections; existing connections continue, unless their
 * authority was removed. If one file is invalid, nothing is replaced.
 *
 * <p>Thread-safe. The monitor serializes reloads.
 */
public final class Credentials {
    private static final Logger LOG = LoggerFactory.getLogger(Credentials.class);
    private static final String[] PROTOCOLS = {"TLSv1.3", "TLSv1.2"};

    /**
     * Those with forward secrecy and authenticated encryption. ChaCha20 is preferred, because only Java's optimizing
     * compiler uses the processor's instructions for AES-GCM. Without them, it needs five times the CPU time.
     */
    private static final List<String> CIPHERS = Http2SecurityUtil.CIPHERS.stream()
            .sorted(Comparator.comparing(name -> !name.contains("CHACHA20")))
            .toList();

    /** A resumed session does not verify certificates again, so it must not outlive a reload. */
    private static final int SESSION_SECONDS = 1;

    private final TlsMode mode;
    private final OpenConnections connections = new OpenConnections();
    private final AdvancedTlsX509KeyManager keyManager = new AdvancedTlsX509KeyManager();
    private final AdvancedTlsX509TrustManager trustManager;
    private final SslContext clientContext;
    private volatile List<String> allowedNames = List.of();
    private volatile SslContext serverContext;
    private volatile List<Expiry> expiries = List.of();

    /** Everything on which the certificates in use depend. Guarded by the monitor, as is {@link #loads}. */
    private List<Object> loaded = List.of();

    private long loads;

    private Credentials(TlsSettings settings) throws ConfigException {
        mode = settings.mode();
        try {
            trustManager = AdvancedTlsX509TrustManager.newBuilder()
                    .setVerification(AdvancedTlsX509TrustManager.Verification.CERTIFICATE_AND_HOST_NAME_VERIFICATION)
                    .setSslSocketAndEnginePeerVerifier(new AllowedNames(() -> allowedNames))
                    .build();
            clientContext = mode.connectsWithTls() ? connections.observe(build(true)) : null;
        } catch (GeneralSecurityException e) {
            throw unusable(e);
        }
    }

    /**
     * Reads the certificates.
     *
     * @param host host at which the other members connect to this node
     * @throws ConfigException if a file is missing or invalid, if others can read the key, or if the other members
     *     would reject the certificate
     */
    public static Credentials load(TlsSettings settings, String host) throws ConfigException {
        final Credentials credentials = new Credentials(settings);
        credentials.reload(settings, host);
        return credentials;
    }

    /**
     * Reads the certificates again; the file names may have changed. The TLS mode stays the same.
     *
     * @throws ConfigException as {@link #load}; the previous certificates stay in use
     */
    public synchronized void reload(TlsSettings settings, String host) throws ConfigException {
        if (!mode.acceptsTls()) {
            return;
        }
        final List<Object> found =
                List.of(settings, host, FileContents.read(settings.key(), settings.certificate(), settings.ca()));
        if (found.equals(loaded)
                && expiries.stream().allMatch(each -> each.time().isAfter(Instant.now()))) {
            return;
        }
        LOG.debug("verifying the certificate in \"{}\"", settings.certificate());
        final KeyAndChain own = KeyAndChain.read(settings.certificate(), settings.key());
        final X509Certificate[] authorities =
                KeyAndChain.certificates(settings.ca()).toArray(X509Certificate[]::new);
        new CertificateCheck(own, authorities, settings).check(host);
        try {
            keyManager.updateIdentityCredentials(own.chainArray(), own.key());
            trustManager.updateTrustCredentials(authorities);
            allowedNames = settings.allowedNames();
            expiries = Stream.of(
                            Expiry.ofChain("pgraft.tls_cert_file", settings.certificate(), own.chain()),
                            Expiry.ofAuthorities(
                                    "pgraft.tls_ca_file", settings.ca(), List.of(authorities), own.chain()))
                    .flatMap(Optional::stream)
                    .toList();
            serverContext = build(false);
            connections.trust(List.of(authorities));
            loaded = found;
            loads++;
        } catch (GeneralSecurityException | IOException e) {
            throw unusable(e);
        }
    }

    /** Without Netty's builder, which first tests the JDK with a key store. That derives two keys from a password. */
    private SslContext build(boolean isClient) throws GeneralSecurityException {
        final SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {keyManager}, new TrustManager[] {trustManager}, null);
        (isClient ? context.getClientSessionContext() : context.getServerSessionContext())
                .setSessionTimeout(SESSION_SECONDS);
        return new JdkSslContext(
                context,
                isClient,
                CIPHERS,
                SupportedCipherSuiteFilter.INSTANCE,
                // Other services can have certificates of the same authority. They reject this name (RFC 7301).
                new ApplicationProtocolConfig(
                        ApplicationProtocolConfig.Protocol.ALPN,
                        ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                        ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                        "pgraft"),
                isClient ? ClientAuth.NONE : ClientAuth.REQUIRE,
                PROTOCOLS,
                false);
    }

    private static ConfigException unusable(Exception cause) {
        return new ConfigException(
                "could not use the certificates for TLS between members: " + cause.getMessage(),
                "Check pgraft.tls_cert_file, pgraft.tls_key_file and pgraft.tls_ca_file.");
    }

    /** How often certificates were put to use. A reload of unchanged files does not count. */
    public synchronized long loads() {
        return loads;
    }

    OpenConnections connections() {
        return connections;
    }

    public TlsMode mode() {
        return mode;
    }

    /** Context for connections to other members; empty if they do not use TLS. */
    public Optional<SslContext> clientContext() {
        return Optional.ofNullable(clientContext);
    }

    /** When the certificate of this node, or an intermediate certificate, expires; empty without TLS. */
    public Optional<Instant> expiry() {
        return expiries.stream().findFirst().map(Expiry::time);
    }

    /** When the certificate of this node and its authority expire, in this order; empty without TLS. */
    public List<Expiry> expiries() {
        return expiries;
    }

    /** Context for the next accepted connection; null if the mode does not accept TLS. */
    SslContext serverContext() {
        return serverContext;
    }
}
