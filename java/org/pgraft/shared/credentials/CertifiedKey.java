package org.pgraft.shared.credentials;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;

/** A certificate and its private key, both in PEM format. */
public record CertifiedKey(String certificate, String key) {
    /** Parses the first certificate of a text in PEM format. */
    public static X509Certificate parse(String pem) throws IOException {
        try {
            return (X509Certificate) CertificateFactory.getInstance("X.509")
                    .generateCertificate(new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII)));
        } catch (CertificateException e) {
            throw new IOException("invalid certificate: " + e.getMessage(), e);
        }
    }

    /** Omits the key. */
    @Override
    public String toString() {
        return certificate;
    }
}
