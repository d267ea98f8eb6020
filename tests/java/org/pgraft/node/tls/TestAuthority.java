package org.pgraft.node.tls;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.shared.os.ConfigException;

/** A certificate authority that uses the program openssl. Its files are in one directory. */
public final class TestAuthority {
    /** By default, certificates are valid long enough that pgraft does not warn. */
    public static final int DAYS = 100;

    private final Path directory;

    /** Creates the key and certificate of the authority. */
    public TestAuthority(Path directory) throws IOException {
        this(directory, 2 * DAYS);
    }

    /** As above, for an authority that expires after some days. */
    public TestAuthority(Path directory, int days) throws IOException {
        this.directory = Files.createDirectories(directory);
        openssl(
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-days",
                "" + days,
                "-subj",
                "/CN=" + directory.getFileName(),
                "-keyout",
                "ca.key",
                "-out",
                "ca.crt");
    }

    /** Credentials for connections without TLS. */
    public static Credentials none() {
        try {
            return Credentials.load(new TlsSettings(TlsMode.OFF, Path.of(""), Path.of(""), Path.of(""), List.of()), "");
        } catch (ConfigException e) {
            throw new IllegalStateException(e);
        }
    }

    /** A certificate, its key, and the first host for which it is valid. */
    public record Member(Path certificate, Path key, String host) {
        Member(Path certificate, Path key) {
            this(certificate, key, "");
        }
    }

    /**
     * Creates a certificate.
     *
     * @param name the common name; the files are {@code name.crt} and {@code name.key}
     * @param alternatives subject alternative names in openssl's syntax, for example {@code IP:127.0.0.1}
     */
    public Member sign(String name, String... alternatives) throws IOException {
        return sign(name, DAYS, alternatives);
    }

    /** As above, for a certificate that expires after some days. */
    public Member sign(String name, int days, String... alternatives) throws IOException {
        Files.writeString(
                directory.resolve(name + ".ext"),
                "subjectAltName=" + String.join(",", alternatives) + "\nextendedKeyUsage=serverAuth,clientAuth\n");
        openssl(
                "req",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                "/CN=" + name,
                "-keyout",
                name + ".key",
                "-out",
                name + ".csr");
        openssl(
                "x509",
                "-req",
                "-in",
                name + ".csr",
                "-CA",
                "ca.crt",
                "-CAkey",
                "ca.key",
                "-CAcreateserial",
                "-extfile",
                name + ".ext",
                "-out",
                name + ".crt",
                "-days",
                "" + days);
        return new Member(
                directory.resolve(name + ".crt"),
                directory.resolve(name + ".key"),
                alternatives[0].replaceFirst("^[^:]*:", ""));
    }

    /**
     * Creates a certificate that expired at the start of this second. OpenSSL 3.5 refuses a negative number of days.
     */
    public Member signExpired(String name) throws IOException {
        return sign(name, 0, "IP:127.0.0.1");
    }

    /** Creates an empty certificate revocation list that expires after some days and one second. */
    public Path revocationList(String file, int days) throws IOException {
        Files.writeString(directory.resolve("index"), "");
        Files.writeString(directory.resolve("config"), """
            [test]
            database = index
            certificate = ca.crt
            private_key = ca.key
            default_md = sha256
            """);
        openssl(
                "ca",
                "-gencrl",
                "-config",
                "config",
                "-name",
                "test",
                "-crlsec",
                "" + (days * 86400 + 1),
                "-out",
                file);
        return directory.resolve(file);
    }

    /** The certificate of the authority. */
    public Path certificate() {
        return directory.resolve("ca.crt");
    }

    /** Context of a client that trusts only this authority. */
    public SSLContext trusting() throws Exception {
        final KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        try (InputStream in = Files.newInputStream(certificate())) {
            trusted.setCertificateEntry(
                    "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
        }
        final TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        final SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    /** The TLS settings of a node with this certificate. */
    public TlsSettings settings(TlsMode mode, Member member, String... allowedNames) {
        return new TlsSettings(mode, member.certificate(), member.key(), certificate(), List.of(allowedNames));
    }

    private void openssl(String... arguments) throws IOException {
        final List<String> command = new ArrayList<>(List.of("openssl"));
        command.addAll(List.of(arguments));
        final Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        final String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        try {
            if (process.waitFor() != 0) {
                throw new IOException(String.join(" ", command) + ": " + output);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
