package org.pgraft.node.tls;

import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import org.apache.ratis.thirdparty.io.grpc.util.AdvancedTlsX509KeyManager;
import org.pgraft.shared.os.ConfigException;

/**
 * The certificate of an HTTPS server without client authentication. {@link #reload} replaces it while the server is
 * running.
 *
 * <p>Thread-safe.
 */
public final class HttpsCertificate {
    private final AdvancedTlsX509KeyManager keyManager = new AdvancedTlsX509KeyManager();
    private final SSLContext context;
    private volatile Expiry expiry;

    /** Everything on which the certificate in use depends. Guarded by the monitor. */
    private List<Object> loaded = List.of();

    /** @throws ConfigException if a file is missing or invalid, or if others can read the key */
    public HttpsCertificate(Path certificate, Path key) throws ConfigException {
        try {
            context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {keyManager}, null, null);
        } catch (GeneralSecurityException e) {
            throw new ConfigException("the Java virtual machine does not support TLS: " + e.getMessage(), "");
        }
        reload(certificate, key);
    }

    /**
     * Reads the files again; their names may have changed.
     *
     * @throws ConfigException as the constructor; the previous certificate stays in use
     */
    public synchronized void reload(Path certificate, Path key) throws ConfigException {
        final List<Object> found = List.of(certificate, FileContents.read(key, certificate));
        if (found.equals(loaded) && expiry.time().isAfter(Instant.now())) {
            return;
        }
        final KeyAndChain own = KeyAndChain.read(certificate, key);
        keyManager.updateIdentityCredentials(own.chainArray(), own.key());
        expiry = Expiry.ofChain("pgraft.metrics_tls_cert_file", certificate, own.chain())
                .orElseThrow();
        loaded = found;
    }

    /** When the certificate in use expires. */
    public Expiry expiry() {
        return expiry;
    }

    public SSLContext context() {
        return context;
    }
}
