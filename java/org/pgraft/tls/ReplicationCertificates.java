package org.pgraft.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.io.grpc.util.CertificateUtils;
import org.pgraft.config.Settings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates with which PostgreSQL replicates: those of the server, and those of libpq. pgraft only looks at
 * their dates.
 */
public final class ReplicationCertificates {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicationCertificates.class);
    private static final int FILE_BYTES_MAX = 1 << 20;

    /** OpenSSL also accepts files that contain the key. */
    private static final Pattern CERTIFICATE =
            Pattern.compile("-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----");

    private static final Pattern PARAMETER =
            Pattern.compile("(\\w+)\\s*=\\s*(?:'((?:\\\\.|[^'\\\\])*+)'|((?:\\\\.|[^\\s\\\\])*+))");

    private ReplicationCertificates() {}

    /**
     * Reads the files. All members use the same authorities, so only the signers of this server's certificates count.
     */
    public static List<Expiry> expiries(Settings settings) {
        if (!settings.failover().enabled()) {
            return List.of();
        }
        final Path serverFile = settings.serverCertificate();
        final Path serverRoots = settings.serverAuthorities();
        final Path clientFile = clientFile(settings, "sslcert", "postgresql.crt");
        final Path clientRoots = clientFile(settings, "sslrootcert", "root.crt");
        final List<X509Certificate> server = read(serverFile);
        final List<X509Certificate> client = read(clientFile);
        return Stream.of(
                        Expiry.ofChain("ssl_cert_file", serverFile, server),
                        Expiry.ofAuthorities("ssl_ca_file", serverRoots, read(serverRoots), client),
                        Expiry.ofChain("sslcert of pgraft.replication_options", clientFile, client),
                        Expiry.ofAuthorities(
                                "sslrootcert of pgraft.replication_options", clientRoots, read(clientRoots), server))
                .flatMap(Optional::stream)
                .toList();
    }

    private static Path clientFile(Settings settings, String parameter, String usual) {
        String value = "";
        for (Matcher found = PARAMETER.matcher(settings.failover().replicationOptions()); found.find(); ) {
            if (found.group(1).equals(parameter)) {
                value = (found.group(2) != null ? found.group(2) : found.group(3)).replaceAll("\\\\(.)", "$1");
            }
        }
        final Path home = Path.of(System.getProperty("user.home"));
        return value.isEmpty()
                ? home.resolve(".postgresql").resolve(usual)
                : settings.pgdata().resolve(value);
    }

    /** Most of the files are optional. PostgreSQL reports a missing file that it needs. */
    private static List<X509Certificate> read(Path file) {
        final List<X509Certificate> certificates = new ArrayList<>();
        if (!Files.isRegularFile(file)) {
            return certificates;
        }
        try (InputStream in = Files.newInputStream(file)) {
            final Matcher found =
                    CERTIFICATE.matcher(new String(in.readNBytes(FILE_BYTES_MAX), StandardCharsets.ISO_8859_1));
            while (found.find()) {
                final byte[] text = found.group().getBytes(StandardCharsets.ISO_8859_1);
                certificates.addAll(List.of(CertificateUtils.getX509Certificates(new ByteArrayInputStream(text))));
            }
        } catch (IOException | CertificateException | IllegalArgumentException e) {
            LOG.warn("could not find out when the certificates in \"{}\" expire: {}", file, e.toString());
        }
        return certificates;
    }
}
