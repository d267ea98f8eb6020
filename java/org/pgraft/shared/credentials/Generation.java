package org.pgraft.shared.credentials;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Credentials that are created and replaced together.
 *
 * @param root signs the authority. Poolers and other clients trust it, so a routine rotation keeps it. Members do not
 *     trust it, so they refuse the authorities of other generations
 * @param authority signs the certificates of the members
 * @param role the role with which the members log in to each other's servers. A role has only one password, so each
 *     generation has its own role
 * @param statusToken the password of the status page and the metrics; a routine rotation keeps it
 */
public record Generation(CertifiedKey root, CertifiedKey authority, String role, String password, String statusToken) {
    private static final int SCRAM_ITERATIONS = 4096;
    private static final SecureRandom RANDOM = new SecureRandom();

    public Generation {
        // They become parts of connection strings and of a password file.
        if (!role.matches("\\w+") || !password.matches("\\w+")) {
            throw new IllegalArgumentException("invalid role or password");
        }
    }

    /** Creates random credentials. Needs Bouncy Castle. */
    public static Generation create() throws IOException {
        return derive(random(32));
    }

    /**
     * Derives credentials from a random secret with HMAC-SHA-256. The certificates differ with each call, but not their
     * names and keys, so the results accept each other. Needs Bouncy Castle.
     */
    public static Generation derive(String secret) throws IOException {
        final String statusToken = HexFormat.of().formatHex(part(secret, "status token"), 0, 16);
        return derive(secret, Certificates.root(part(secret, "root")), statusToken);
    }

    private static Generation derive(String secret, CertifiedKey root, String statusToken) throws IOException {
        return new Generation(
                root,
                Certificates.authority(root, part(secret, "authority")),
                "pgraft_member_" + HexFormat.of().formatHex(part(secret, "role"), 0, 4),
                HexFormat.of().formatHex(part(secret, "password"), 0, 24),
                statusToken);
    }

    private static byte[] part(String secret, String purpose) {
        try {
            return hmac(secret.getBytes(StandardCharsets.UTF_8), purpose);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime cannot compute HMAC-SHA-256", e);
        }
    }

    private static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
        final Mac hmac = Mac.getInstance("HmacSHA256");
        hmac.init(new SecretKeySpec(key, hmac.getAlgorithm()));
        return hmac.doFinal(text.getBytes(StandardCharsets.US_ASCII));
    }

    /** Creates new credentials for the members, and keeps those of the clients. Needs Bouncy Castle. */
    public Generation renew() throws IOException {
        return derive(random(32), root, statusToken);
    }

    /** Random bytes for secrets, as hexadecimal digits. */
    public static String random(int count) {
        final byte[] bytes = new byte[count];
        RANDOM.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /** The password of the members as PostgreSQL stores it. */
    public String scramSecret() {
        return scramSecret(role, password);
    }

    /** A random password as PostgreSQL stores it (RFC 5803). The salt is the role, so the result is repeatable. */
    public static String scramSecret(String role, String password) {
        final byte[] salt = role.getBytes(StandardCharsets.US_ASCII);
        final Base64.Encoder base64 = Base64.getEncoder();
        try {
            final byte[] salted = SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256")
                    .generateSecret(new PBEKeySpec(password.toCharArray(), salt, SCRAM_ITERATIONS, 256))
                    .getEncoded();
            final byte[] clientKey = hmac(salted, "Client Key");
            final byte[] serverKey = hmac(salted, "Server Key");
            return "SCRAM-SHA-256$" + SCRAM_ITERATIONS + ":" + base64.encodeToString(salt) + "$"
                    + base64.encodeToString(MessageDigest.getInstance("SHA-256").digest(clientKey)) + ":"
                    + base64.encodeToString(serverKey);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime cannot compute SCRAM secrets", e);
        }
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return role;
    }
}
