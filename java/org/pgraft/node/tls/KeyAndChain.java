package org.pgraft.node.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import org.apache.ratis.thirdparty.io.grpc.util.CertificateUtils;
import org.pgraft.shared.os.ConfigException;

/**
 * A certificate chain and the private key of its first certificate, read from PEM files. Immutable.
 *
 * @param chain the certificate, followed by intermediate certificates
 */
record KeyAndChain(List<X509Certificate> chain, PrivateKey key) {
    /**
     * Reads and checks certificate and key.
     *
     * @throws ConfigException if a file is missing or invalid, if the certificate has expired, or if the two files do
     *     not match
     */
    static KeyAndChain read(Path certificate, Path key) throws ConfigException {
        final KeyAndChain read = new KeyAndChain(certificates(certificate), key(key));
        try {
            read.chain().get(0).checkValidity();
            if (!read.isPair()) {
                throw new ConfigException(
                        "private key file \"" + key + "\" does not match certificate file \"" + certificate + "\"",
                        "Install a certificate and a key that were created together.");
            }
        } catch (GeneralSecurityException e) {
            throw new ConfigException(
                    "the certificate in \"" + certificate + "\" cannot be used: " + e.getMessage(),
                    "Renew the certificate. If it is valid, correct the clock" + " of this machine.");
        }
        return read;
    }

    /** Reads one or more certificates. */
    static List<X509Certificate> certificates(Path file) throws ConfigException {
        final byte[] text;
        try {
            // The key can be in the same file.
            text = Files.readString(file, StandardCharsets.ISO_8859_1)
                    .replaceAll("(?s)-----BEGIN PRIVATE KEY-----.*?-----END PRIVATE KEY-----\\s*", "")
                    .getBytes(StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw FileErrors.unreadable("file", file, e);
        }
        try {
            final X509Certificate[] read = CertificateUtils.getX509Certificates(new ByteArrayInputStream(text));
            if (read.length > 0) {
                return List.of(read);
            }
        } catch (CertificateException | IllegalArgumentException e) {
            throw new ConfigException(
                    "file \"" + file + "\" contains no valid certificate: " + e.getMessage(),
                    "The file must be in PEM format.");
        }
        throw new ConfigException(
                "file \"" + file + "\" contains no valid certificate", "The file must be in PEM format.");
    }

    private static PrivateKey key(Path file) throws ConfigException {
        try (InputStream in = Files.newInputStream(file)) {
            return CertificateUtils.getPrivateKey(in);
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new ConfigException(
                    "file \"" + file + "\" contains no valid private key",
                    "The key must be an RSA or EC key in PEM format (PKCS #8) without a passphrase. To convert a key,"
                            + " run \"openssl pkcs8 -topk8 -nocrypt -in OLD -out NEW\".");
        } catch (IOException e) {
            throw FileErrors.unreadable("file", file, e);
        }
    }

    private boolean isPair() throws GeneralSecurityException {
        if (!chain.get(0).getPublicKey().getAlgorithm().equals(key.getAlgorithm())) {
            return false;
        }
        final byte[] sample = {1};
        final Signature signature =
                Signature.getInstance(key.getAlgorithm().equals("RSA") ? "SHA256withRSA" : "SHA256withECDSA");
        signature.initSign(key);
        signature.update(sample);
        final byte[] signed = signature.sign();
        signature.initVerify(chain.get(0).getPublicKey());
        signature.update(sample);
        return signature.verify(signed);
    }

    X509Certificate[] chainArray() {
        return chain.toArray(X509Certificate[]::new);
    }
}
