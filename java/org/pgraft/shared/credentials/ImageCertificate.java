package org.pgraft.shared.credentials;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Optional;

/**
 * The certificate that a package creates when it is installed. All machines from one image have its key, so each of
 * them could relay the login of a token or a member.
 */
public record ImageCertificate(Path original) {
    /** That of Debian and Ubuntu. */
    public static final ImageCertificate SNAKEOIL =
            new ImageCertificate(Path.of("/etc/ssl/certs/ssl-cert-snakeoil.pem"));

    /** Whether a file is this certificate, a link to it or a copy. Clients can rely on one from an authority. */
    public boolean isIn(Path file) throws IOException {
        final Optional<X509Certificate> selfSigned =
                read(file).filter(found -> found.getIssuerX500Principal().equals(found.getSubjectX500Principal()));
        return selfSigned.isPresent()
                && (file.toRealPath().endsWith(original.getFileName())
                        || selfSigned
                                .map(X509Certificate::getPublicKey)
                                .equals(read(original).map(X509Certificate::getPublicKey)));
    }

    private static Optional<X509Certificate> read(Path file) {
        try {
            // The key can come first.
            final String text = Files.readString(file, StandardCharsets.ISO_8859_1);
            return Optional.of(CertifiedKey.parse(text.substring(Math.max(0, text.indexOf("-----BEGIN CERT")))));
        } catch (IOException missingOrOfAnotherFormat) {
            return Optional.empty();
        }
    }
}
