package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * How a pooler verifies the servers. The agent and PgBouncer read it from the same file.
 *
 * @param mode a value of {@code sslmode}
 * @param authority the file with the trusted certificates; empty if the servers are not verified
 */
public record ServerTls(String mode, String authority) {
    /** The name of the file in the directory {@code state}. */
    public static final String FILE = "tls.ini";

    /** Uses TLS if a server offers it. */
    public static final ServerTls UNVERIFIED = new ServerTls("prefer", "");

    private static final Pattern TEXT =
            Pattern.compile("server_tls_sslmode = (\\S+)\n(?:server_tls_ca_file = (.+)\n)?");

    /** The authority of the cluster signs only its members, so their names need no check. */
    public static ServerTls byCluster(Path authority) {
        return new ServerTls("verify-ca", authority.toString());
    }

    /** Another authority can sign other servers, too. */
    public static ServerTls byNames(Path authority) {
        return new ServerTls("verify-full", authority.toString());
    }

    static ServerTls read(Path file) throws IOException {
        final Matcher text = TEXT.matcher(Files.readString(file));
        if (!text.matches()) {
            throw new IOException("file \"" + file + "\" is corrupted; repeat pgraft pooler setup");
        }
        return new ServerTls(text.group(1), text.group(2) == null ? "" : text.group(2));
    }

    /** Whether a server needs a certificate of the authority. */
    public boolean verifies() {
        return !authority.isEmpty();
    }

    /** The content of {@link #FILE}. */
    public String text() {
        return "server_tls_sslmode = " + mode + "\n" + (verifies() ? "server_tls_ca_file = " + authority + "\n" : "");
    }
}
