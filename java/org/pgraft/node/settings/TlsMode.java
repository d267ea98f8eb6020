package org.pgraft.node.settings;

import org.pgraft.shared.os.ConfigException;

/**
 * Whether connections between members use TLS. {@link #ACCEPT} and {@link #PREFER} are intermediate steps to enable or
 * disable TLS in a running cluster: a member may connect with TLS only when all others accept it.
 */
public enum TlsMode {
    /** No TLS. */
    OFF(false, false, true),
    /** Accepts connections with and without TLS; connects without TLS. */
    ACCEPT(true, false, true),
    /** Accepts connections with and without TLS; connects with TLS. */
    PREFER(true, true, true),
    /** TLS only. */
    ON(true, true, false);

    private final boolean acceptsTls;
    private final boolean connectsWithTls;
    private final boolean acceptsPlaintext;

    TlsMode(boolean acceptsTls, boolean connectsWithTls, boolean acceptsPlaintext) {
        this.acceptsTls = acceptsTls;
        this.connectsWithTls = connectsWithTls;
        this.acceptsPlaintext = acceptsPlaintext;
    }

    public boolean acceptsTls() {
        return acceptsTls;
    }

    public boolean connectsWithTls() {
        return connectsWithTls;
    }

    public boolean acceptsPlaintext() {
        return acceptsPlaintext;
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
