package org.pgraft.node.tls;

/** Regular expressions for the JDK's messages about a TLS alert from the peer. The group is the name of the alert. */
public final class TlsAlerts {
    /** Why two members do not trust each other, in most cases. */
    public static final String OTHER_AUTHORITY = "the two machines have different certificate authorities";

    /** What to do about {@link #OTHER_AUTHORITY}. */
    public static final String OTHER_AUTHORITY_HINT =
            "If a member was off during pgraft rotate, run pgraft join there with a new token. If there is no"
                    + " primary, instead copy the file \"shared\" in pgraft.credentials_dir to it from a member that"
                    + " was on, and reload. With your own authority, install the new ca.crt, and a certificate and"
                    + " key that belong to it.";

    public static final String ANY = "Received fatal alert: (\\w+)";

    /**
     * Alerts of a peer that does not know the authority of this side. Java sends the first one for other reasons, too.
     */
    public static final String AUTHORITY = "Received fatal alert: (certificate_unknown|unknown_ca)\\b";

    /** Alerts that reject the certificate of this side. */
    public static final String CERTIFICATE = "Received fatal alert:"
            + " (certificate_\\w+|bad_certificate\\w*|unsupported_certificate|unknown_ca|access_denied)\\b";

    private TlsAlerts() {}
}
