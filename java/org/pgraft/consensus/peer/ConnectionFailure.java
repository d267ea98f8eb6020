package org.pgraft.consensus.peer;

import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.ratis.thirdparty.com.google.common.base.Throwables;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.tls.TlsAlerts;

/**
 * Explains why this node could not connect to another one, and what to do about it. Netty and the JDK report most
 * causes only as text, so this class searches the messages of an exception and its causes. Immutable.
 *
 * @param reason a clause; "the server" is the node to which this one tried to connect
 * @param hint what to do, in full sentences
 */
public record ConnectionFailure(Kind kind, String reason, String hint) {
    /** How far the attempt has come. */
    public enum Kind {
        /** Nothing has responded. */
        SILENT,
        /** The machine has responded, but no process listens on the port. */
        REFUSED,
        /** The other side has closed the connection without a reason. */
        CLOSED,
        /** A server listens, but one side does not accept the certificate or the TLS settings of the other. */
        REJECTED
    }

    static final String NO_RESPONSE = "the member did not respond in time";

    private static final String CHECK_NETWORK =
            "Check that the machine runs, that its address is correct, and that no firewall blocks the peer port"
                    + " (pgraft.port) between the members.";
    private static final String CHECK_TLS =
            "Use the same value of pgraft.tls_enabled on all members. The log of the server shows why it rejected the"
                    + " connection.";

    /**
     * @param pattern matches the text of a failure
     * @param reason may contain {@code %s} for the group of the pattern
     */
    private record Cause(Kind kind, Pattern pattern, String reason, String hint) {
        Cause(Kind kind, String pattern, String reason, String hint) {
            this(kind, Pattern.compile(pattern), reason, hint);
        }

        ConnectionFailure toFailure(Matcher match) {
            return new ConnectionFailure(
                    kind, match.groupCount() == 0 ? reason : reason.formatted(match.group(1)), hint);
        }
    }

    private static final List<Cause> CAUSES = List.of(
            new Cause(
                    Kind.SILENT,
                    "[Cc]onnection timed out|handshake timed out|" + NO_RESPONSE,
                    "the connection timed out",
                    CHECK_NETWORK),
            new Cause(
                    Kind.SILENT,
                    "No route to host|NoRouteToHost|Network is unreachable",
                    "there is no route to the address",
                    CHECK_NETWORK),
            new Cause(
                    Kind.SILENT,
                    "UnknownHostException: (\\S+)",
                    "the host name \"%s\" cannot be resolved",
                    "Specify an IP address, or a host name that all members can resolve."),
            new Cause(
                    Kind.REFUSED,
                    "Connection refused",
                    "pgraft does not listen there (connection refused)",
                    Errors.RUN_DOCTOR),
            new Cause(
                    Kind.REJECTED,
                    "not an SSL/TLS record",
                    "the server does not use TLS",
                    "Set pgraft.tls_enabled on the server as on the members, and install a certificate signed by their"
                            + " authority."),
            new Cause(
                    Kind.CLOSED,
                    "ClosedChannelException|Connection reset|Broken pipe",
                    "the server closed the connection",
                    CHECK_TLS),
            new Cause(
                    Kind.REJECTED,
                    "PKIX path building failed",
                    "the certificate of the server is not signed by an authority in pgraft.tls_ca_file; "
                            + TlsAlerts.OTHER_AUTHORITY,
                    TlsAlerts.OTHER_AUTHORITY_HINT),
            new Cause(
                    Kind.REJECTED,
                    "(Not(?:After|Before): [^\\n]+)",
                    "the certificate of the server is not valid now (%s)",
                    "Renew the certificate. If it is valid, correct the clocks of the machines."),
            new Cause(
                    Kind.REJECTED,
                    "No subject alternative |No name matching ",
                    "the certificate of the server is not valid for the address",
                    "Install a certificate on the server that has the address in its subject alternative names, or"
                            + " specify an address that the certificate has."),
            new Cause(
                    Kind.REJECTED,
                    "(none of the names \\[[^\\n]*\\] of the certificate is in pgraft.tls_allowed_names)",
                    "%s",
                    "Add a name of the certificate to pgraft.tls_allowed_names on all members."),
            new Cause(
                    Kind.REJECTED,
                    TlsAlerts.AUTHORITY,
                    "the server rejected the certificate that it received (%s); " + TlsAlerts.OTHER_AUTHORITY,
                    TlsAlerts.OTHER_AUTHORITY_HINT),
            new Cause(
                    Kind.REJECTED,
                    TlsAlerts.CERTIFICATE,
                    "the server rejected the certificate that it received (%s)",
                    "The log of the server shows the reason. Check pgraft.tls_ca_file and pgraft.tls_allowed_names"
                            + " there."),
            // If two causes match at the same position, the first one wins: this one must follow TlsAlerts.CERTIFICATE.
            new Cause(Kind.REJECTED, TlsAlerts.ANY, "the server aborted the TLS handshake (%s)", CHECK_TLS));

    /** Whether the machine has responded, but no process listens on the port. */
    public boolean isRefusal() {
        return kind == Kind.REFUSED;
    }

    /** Explains the exception of a call. If its text contains several causes, the last one counts. */
    public static ConnectionFailure of(Throwable failure) {
        final String text = Throwables.getCausalChain(failure).stream()
                .map(Throwable::toString)
                .collect(Collectors.joining("\n"));
        ConnectionFailure last = null;
        int position = -1;
        for (Cause cause : CAUSES) {
            final Matcher match = cause.pattern().matcher(text);
            while (match.find()) {
                if (match.start() > position) {
                    position = match.start();
                    last = cause.toFailure(match);
                }
            }
        }
        if (last != null) {
            return last;
        }
        final Throwable innermost = Throwables.getRootCause(failure);
        final String description = Optional.ofNullable(innermost.getMessage())
                .filter(message -> !message.isBlank())
                .orElse(innermost.getClass().getSimpleName());
        return new ConnectionFailure(
                Kind.SILENT,
                "the connection failed: "
                        + description.strip().lines().findFirst().orElseThrow(),
                CHECK_NETWORK);
    }
}
