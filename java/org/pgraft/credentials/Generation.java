package org.pgraft.credentials;

import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;

/**
 * Credentials that are created and replaced together.
 *
 * @param authority signs the certificates of the members
 * @param role the role with which the members log in to each other's servers. A role has only one password, so each
 *     generation has its own role
 * @param statusToken the password of the status page and the metrics
 */
public record Generation(CertifiedKey authority, String role, String password, String statusToken) {
    private static final Duration VALIDITY = Duration.ofDays(30 * 365);
    private static final SecureRandom RANDOM = new SecureRandom();

    public Generation {
        // They become parts of connection strings and of a password file.
        if (!role.matches("\\w+") || !password.matches("\\w+")) {
            throw new IllegalArgumentException("invalid role or password");
        }
    }

    /** Creates random credentials. Needs Bouncy Castle. */
    public static Generation create() throws IOException {
        return new Generation(Certificates.authority(VALIDITY), "pgraft_member_" + random(4), random(24), random(16));
    }

    /** Random bytes for secrets, as hexadecimal digits. */
    public static String random(int count) {
        final byte[] bytes = new byte[count];
        RANDOM.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return role;
    }
}
