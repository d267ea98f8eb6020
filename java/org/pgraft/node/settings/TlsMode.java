package org.pgraft.node.settings;

import org.pgraft.shared.os.ConfigException;

/**
 * Whether connections between members use TLS. {@link #ACCEPT} and {@link #PREFER} are intermediate steps to enable or
 * disable TLS in a running cluster: a member may connect with TLS only when all others accept it.
 */
public enum TlsMode {
    /** No TLS. */
    OFF,
    /** Accepts connections with and without TLS; connects without TLS. */
    ACCEPT,
    /** Accepts connections with and without TLS; connects with TLS. */
    PREFER,
    /** TLS only. */
    ON;

    public boolean acceptsTls() {
        return this != OFF;
    }

    public boolean connectsWithTls() {
        return this == PREFER || this == ON;
    }

    public boolean acceptsPlaintext() {
        return this != ON;
    }

    static TlsMode parse(String text) throws ConfigException {
        for (TlsMode mode : values()) {
            if (mode.name().equalsIgnoreCase(text)) {
                return mode;
            }
        }
        throw new ConfigException(
                "invalid value for parameter \"pgraft.tls_enabled\": \"" + text + "\"",
                "Available values: off, accept, prefer, on.");
    }
}
