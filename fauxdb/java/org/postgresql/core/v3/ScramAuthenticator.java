package org.postgresql.core.v3;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.function.Function;
import javax.net.ssl.SSLSocket;
import org.postgresql.core.PGStream;
import org.postgresql.shaded.com.ongres.scram.client.ScramClient;
import org.postgresql.shaded.com.ongres.scram.common.StringPreparation;
import org.postgresql.shaded.com.ongres.scram.common.exception.ScramException;
import org.postgresql.shaded.com.ongres.scram.common.util.TlsServerEndpoint;
import org.postgresql.util.PSQLException;
import org.postgresql.util.PSQLState;

/**
 * Takes the place of pgjdbc's class with this name, which needs a password. This one can also log in with the keys of
 * SCRAM, as libpq can. FauxDB's jar must precede pgjdbc's in the class path. The messages are those of "SASL
 * Authentication" in the PostgreSQL manual.
 */
public final class ScramAuthenticator {
    /** Not passed as the password, which pgjdbc would send to a server that asks for clear text. */
    private static final ThreadLocal<Function<ScramClient.PasswordBuildStage, ScramClient.FinalBuildStage>> KEYS =
            new ThreadLocal<>();

    private final PGStream server;
    private final int maxIterations;
    private final ScramClient exchange;

    /** Opens a connection without the password. */
    public static Connection connect(String url, Properties properties, byte[] clientKey, byte[] serverKey)
            throws SQLException {
        properties.setProperty("password", "unknown");
        KEYS.set(builder -> builder.clientAndServerKey(clientKey.clone(), serverKey.clone()));
        try {
            return DriverManager.getConnection(url, properties);
        } finally {
            KEYS.remove();
        }
    }

    ScramAuthenticator(char[] password, PGStream server, ChannelBinding binding, int maxIterations)
            throws IOException, PSQLException {
        this.server = server;
        this.maxIterations = maxIterations;
        List<String> offered = new ArrayList<>();
        for (String name = server.receiveString(); !name.isEmpty(); name = server.receiveString()) {
            offered.add(name);
        }
        try {
            byte[] certificateHash = binding != ChannelBinding.DISABLE && server.getSocket() instanceof SSLSocket tls
                    ? TlsServerEndpoint.getChannelBindingData(
                            (X509Certificate) tls.getSession().getPeerCertificates()[0])
                    : new byte[0];
            ScramClient.PasswordBuildStage builder =
                    ScramClient.builder().advertisedMechanisms(offered).username("*");
            exchange = (KEYS.get() == null
                            ? builder.password(password)
                            : KEYS.get().apply(builder))
                    .stringPreparation(StringPreparation.POSTGRESQL_PREPARATION)
                    .channelBinding("tls-server-end-point", certificateHash)
                    .build();
        } catch (CertificateEncodingException | IllegalArgumentException e) {
            throw failure(e.getMessage());
        }
        if (binding == ChannelBinding.REQUIRE && !exchange.getScramMechanism().isPlus()) {
            throw failure("channel binding is required, but not possible");
        }
    }

    private static PSQLException failure(String reason) {
        return new PSQLException("could not log in with SCRAM: " + reason, PSQLState.CONNECTION_REJECTED);
    }

    private static byte[] bytes(Object text) {
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    void handleAuthenticationSASL() throws IOException {
        byte[] mechanism = bytes(exchange.getScramMechanism().getName() + "\0");
        byte[] first = bytes(exchange.clientFirstMessage());
        respond(ByteBuffer.allocate(mechanism.length + Integer.BYTES + first.length)
                .put(mechanism)
                .putInt(first.length)
                .put(first)
                .array());
    }

    void handleAuthenticationSASLContinue(int length) throws IOException, PSQLException {
        try {
            if (exchange.serverFirstMessage(server.receiveString(length)).getIterationCount() > maxIterations
                    && maxIterations > 0) {
                throw failure("the server wants more than " + maxIterations + " iterations");
            }
        } catch (ScramException e) {
            throw failure(e.getMessage());
        }
        respond(bytes(exchange.clientFinalMessage()));
    }

    void handleAuthenticationSASLFinal(int length) throws IOException, PSQLException {
        try {
            exchange.serverFinalMessage(server.receiveString(length));
        } catch (ScramException e) {
            throw failure(e.getMessage());
        }
    }

    private void respond(byte[] body) throws IOException {
        server.sendChar('p');
        server.sendInteger4(Integer.BYTES + body.length);
        server.send(body);
        server.flush();
    }
}
