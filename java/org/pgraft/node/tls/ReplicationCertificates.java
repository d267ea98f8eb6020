package org.pgraft.node.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.security.auth.x500.X500Principal;
import org.pgraft.node.settings.Settings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates and revocation lists with which PostgreSQL replicates: those of the server, and those of libpq.
 * pgraft only looks at their dates. All members use the same authorities, so only the signers of this server's
 * certificates count.
 */
public final class ReplicationCertificates {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicationCertificates.class);
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final String OF_OPTIONS = " of pgraft.replication_options";

    /** OpenSSL also accepts files that contain the key. */
    private static final Pattern CERTIFICATE =
            Pattern.compile("-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----");

    private static final Pattern CRL = Pattern.compile("-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----");

    private static final Pattern PARAMETER =
            Pattern.compile("(\\w+)\\s*=\\s*(?:'((?:\\\\.|[^'\\\\])*+)'|((?:\\\\.|[^\\s\\\\])*+))");

    private ReplicationCertificates() {}

    /** Reads the files that PostgreSQL reads at its start and at a reload. */
    public static List<Expiry> loadedAtReload(Settings settings) {
        final List<Expiry> found = new ArrayList<>();
        final Path own = settings.serverCertificate();
        final Path roots = settings.serverAuthorities();
        Expiry.ofChain("ssl_cert_file", own, certificates(own)).ifPresent(found::add);
        if (Files.isRegularFile(roots)) {
            Expiry.ofAuthorities("ssl_ca_file", roots, certificates(roots), certificates(clientCertificate(settings)))
                    .ifPresent(found::add);
            found.addAll(revocationLists("ssl_crl_file", List.of(settings.serverCrlFile())));
        }
        return found;
    }

    /** Reads the files that PostgreSQL and libpq read for each connection. */
    public static List<Expiry> loadedAtConnection(Settings settings) {
        final List<Expiry> found = new ArrayList<>();
        final Path own = clientCertificate(settings);
        final Path roots = clientFile(settings, "sslrootcert", "root.crt");
        Expiry.ofChain("sslcert" + OF_OPTIONS, own, certificates(own)).ifPresent(found::add);
        if (Files.isRegularFile(roots)) {
            final List<X509Certificate> server = certificates(settings.serverCertificate());
            Expiry.ofAuthorities("sslrootcert" + OF_OPTIONS, roots, certificates(roots), server)
                    .ifPresent(found::add);
            final String directory = option(settings, "sslcrldir");
            if (!directory.isEmpty()) {
                found.addAll(revocationLists(
                        "sslcrldir" + OF_OPTIONS, crlFiles(settings.pgdata().resolve(directory))));
            }
            // With a directory, libpq does not use its default file.
            if (directory.isEmpty() || !option(settings, "sslcrl").isEmpty()) {
                found.addAll(
                        revocationLists("sslcrl" + OF_OPTIONS, List.of(clientFile(settings, "sslcrl", "root.crl"))));
            }
        }
        if (Files.isRegularFile(settings.serverAuthorities())) {
            found.addAll(revocationLists("ssl_crl_dir", crlFiles(settings.serverCrlDirectory())));
        }
        return found;
    }

    /** Of the lists of an authority, the one that expires last counts. */
    private static List<Expiry> revocationLists(String setting, List<Path> files) {
        final Map<X500Principal, Expiry> latest = new HashMap<>();
        for (Path file : files) {
            for (X509CRL list : read(file, CRL, (factory, in) -> (X509CRL) factory.generateCRL(in))) {
                if (list.getNextUpdate() != null) {
                    latest.merge(
                            list.getIssuerX500Principal(),
                            Expiry.ofRevocationList(setting, file, list),
                            (one, other) -> one.time().isAfter(other.time()) ? one : other);
                }
            }
        }
        return List.copyOf(latest.values());
    }

    /** OpenSSL uses only the names that {@code openssl rehash} creates. */
    private static List<Path> crlFiles(Path directory) {
        final List<Path> files = new ArrayList<>();
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory, "????????.r[0-9]*")) {
            found.forEach(files::add);
        } catch (IOException | DirectoryIteratorException e) {
            LOG.warn("could not read directory \"{}\": {}", directory, e.toString());
        }
        return files;
    }

    private static Path clientCertificate(Settings settings) {
        return clientFile(settings, "sslcert", "postgresql.crt");
    }

    private static String option(Settings settings, String parameter) {
        String value = "";
        for (Matcher found = PARAMETER.matcher(settings.failover().replicationOptions()); found.find(); ) {
            if (found.group(1).equals(parameter)) {
                value = (found.group(2) != null ? found.group(2) : found.group(3)).replaceAll("\\\\(.)", "$1");
            }
        }
        return value;
    }

    private static Path clientFile(Settings settings, String parameter, String usual) {
        final String value = option(settings, parameter);
        final Path home = Path.of(System.getProperty("user.home"));
        return value.isEmpty()
                ? home.resolve(".postgresql").resolve(usual)
                : settings.pgdata().resolve(value);
    }

    private static List<X509Certificate> certificates(Path file) {
        return read(file, CERTIFICATE, (factory, in) -> (X509Certificate) factory.generateCertificate(in));
    }

    private interface Parser<T> {
        T parse(CertificateFactory factory, InputStream in) throws GeneralSecurityException;
    }

    /** Most of the files are optional. PostgreSQL reports a missing file that it needs. */
    private static <T> List<T> read(Path file, Pattern block, Parser<T> parser) {
        final List<T> parsed = new ArrayList<>();
        if (!Files.isRegularFile(file)) {
            return parsed;
        }
        try (InputStream in = Files.newInputStream(file)) {
            final Matcher found = block.matcher(new String(in.readNBytes(FILE_BYTES_MAX), StandardCharsets.ISO_8859_1));
            while (found.find()) {
                final byte[] text = found.group().getBytes(StandardCharsets.ISO_8859_1);
                parsed.add(parser.parse(CertificateFactory.getInstance("X.509"), new ByteArrayInputStream(text)));
            }
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            LOG.warn("could not find out when the certificates in \"{}\" expire: {}", file, e.toString());
        }
        return parsed;
    }
}
