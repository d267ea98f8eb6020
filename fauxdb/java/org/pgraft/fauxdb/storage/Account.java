package org.pgraft.fauxdb.storage;

/**
 * A user who has logged in.
 *
 * @param secret as PostgreSQL stores it: {@code SCRAM-SHA-256$iterations:salt$stored key:server key}
 * @param clientKey in Base64. A client reveals it with its proof, and it is as good as the password for this secret
 */
public record Account(String name, String secret, String clientKey) {
    /** Omits the keys. */
    @Override
    public String toString() {
        return name;
    }
}
