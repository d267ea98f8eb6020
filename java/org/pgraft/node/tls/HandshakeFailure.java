package org.pgraft.node.tls;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertPathBuilderException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.NotSslRecordException;

/**
 * Describes why a TLS handshake failed on the accepting side. A client that just closes the connection is not a
 * failure: members do so when they stop, and so do tools that only read the certificate.
 */
final class HandshakeFailure {
    /**
     * The JDK's message when a client closes the connection before its keys are in use. The client's last message is
     * then a plaintext alert of two bytes, which is shorter than the encrypted record that the JDK expects.
     */
    private static final String PLAINTEXT_ALERT = "Insufficient buffer remaining for AEAD cipher fragment";

    private static final Pattern CLOSED =
            Pattern.compile("close_notify|Received fatal alert: user_canceled|Connection reset|Broken pipe");
    private static final Pattern ALERT = Pattern.compile(TlsAlerts.ANY);
    private static final Pattern CERTIFICATE_ALERT = Pattern.compile(TlsAlerts.CERTIFICATE);

    private HandshakeFailure() {}

    /** The reason as a main clause; empty if the client closed the connection. */
    static Optional<String> describe(Throwable failure) {
        String innermost = failure.getClass().getSimpleName();
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            final String message = String.valueOf(cause.getMessage());
            if (isClosed(cause, message)) {
                return Optional.empty();
            }
            if (cause instanceof NotSslRecordException) {
                return Optional.of("the client does not use TLS");
            }
            if (cause instanceof CertPathBuilderException) {
                return Optional.of("the client's certificate is not signed by an authority in pgraft.tls_ca_file; "
                        + TlsAlerts.OTHER_AUTHORITY);
            }
            // Newer versions of Java put the name of the alert before their messages.
            if (cause instanceof SSLException && message.contains("Empty client certificate chain")) {
                return Optional.of("the client sent no certificate");
            }
            final Matcher alert = ALERT.matcher(message);
            if (alert.find()) {
                final String name = " (" + alert.group(1) + ")";
                return Optional.of(
                        CERTIFICATE_ALERT.matcher(message).find()
                                ? "the client rejected the certificate of this node" + name + "; "
                                        + TlsAlerts.OTHER_AUTHORITY
                                : "the client aborted the TLS handshake" + name);
            }
            if (cause.getMessage() != null) {
                innermost = message;
            }
        }
        return Optional.of(innermost);
    }

    private static boolean isClosed(Throwable cause, String message) {
        return cause instanceof ClosedChannelException
                || (cause instanceof IOException && CLOSED.matcher(message).find())
                || message.contains(PLAINTEXT_ALERT);
    }
}
