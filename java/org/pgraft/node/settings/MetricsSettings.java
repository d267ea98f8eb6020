package org.pgraft.node.settings;

import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.os.ConfigException;

/**
 * Settings of the HTTP server for Prometheus and load balancers. Immutable.
 *
 * @param address address to listen on
 * @param certificate certificate file for HTTPS; empty for plain HTTP
 * @param key private key file of the certificate
 * @param token file containing the bearer token required to read {@code /metrics}; empty for no authentication
 */
public record MetricsSettings(
        boolean enabled,
        String address,
        int port,
        Optional<Path> certificate,
        Optional<Path> key,
        Optional<Path> token) {

    /**
     * @param listenHost the address of the peer port
     * @param credentials the directory of the credentials that pgraft manages
     */
    static MetricsSettings of(RawSettings raw, Path pgdata, String listenHost, Optional<Path> credentials) {
        final int monitoring = raw.integer("monitoring_port");
        // The member's own settings take precedence, because load balancers can depend on them.
        if (monitoring != 0 && credentials.isPresent() && !raw.on("metrics_enabled")) {
            final CredentialsDirectory files = new CredentialsDirectory(credentials.get());
            final Optional<Path> certificate = Optional.of(files.certificate());
            return new MetricsSettings(
                    true, listenHost, monitoring, certificate, certificate, Optional.of(files.statusToken()));
        }
        return new MetricsSettings(
                raw.on("metrics_enabled"),
                raw.text("metrics_address"),
                raw.integer("metrics_port"),
                file(raw, "metrics_tls_cert_file", pgdata),
                file(raw, "metrics_tls_key_file", pgdata),
                file(raw, "metrics_token_file", pgdata));
    }

    /**
     * Whether the server uses HTTPS.
     *
     * @throws ConfigException if only one of certificate and key is set
     */
    public boolean isEncrypted() throws ConfigException {
        if (certificate.isPresent() != key.isPresent()) {
            throw new ConfigException(
                    "only one of pgraft.metrics_tls_cert_file and pgraft.metrics_tls_key_file is set",
                    "Set both for HTTPS, or none for HTTP.");
        }
        return certificate.isPresent();
    }

    /** Whether an open port can continue with other settings. */
    public boolean hasSamePort(MetricsSettings other) {
        return enabled == other.enabled && address.equals(other.address) && port == other.port;
    }

    private static Optional<Path> file(RawSettings raw, String name, Path pgdata) {
        return Optional.of(raw.text(name)).filter(text -> !text.isEmpty()).map(pgdata::resolve);
    }
}
