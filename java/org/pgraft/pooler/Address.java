package org.pgraft.pooler;

/** Host and port of a PostgreSQL server. An IPv6 address has no brackets. */
record Address(String host, int port) {
    /** Reads the format of {@link #toString}. */
    static Address parse(String text) {
        final int colon = text.lastIndexOf(':');
        return new Address(
                text.substring(0, colon).replaceAll("[\\[\\]]", ""), Integer.parseInt(text.substring(colon + 1)));
    }

    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
