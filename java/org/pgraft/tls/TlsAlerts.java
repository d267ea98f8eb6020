package org.pgraft.tls;

/** Regular expressions for the JDK's messages about a TLS alert from the peer. The group is the name of the alert. */
public final class TlsAlerts {
    /**
     * Why two members do not trust each other, in most cases. {@code pgraft_cluster setup} creates the authority from
     * the secret.
     */
    public static final String WRONG_SECRET =
            "one of the two machines was set up with a wrong secret, or has another certificate authority";

    /** What to do about {@link #WRONG_SECRET}. */
    public static final String REPEAT_SETUP =
            "On a new machine with a wrong secret, repeat pgraft_cluster setup with --new-secret. On a member that was"
                    + " off while the authority was renewed, install the new ca.crt, and a certificate and key that"
                    + " belong to it.";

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
