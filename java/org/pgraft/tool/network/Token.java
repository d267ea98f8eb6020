package org.pgraft.tool.network;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;

/**
 * Admits servers and poolers to a cluster. A token is the name and the password of a role that expires. So PostgreSQL
 * checks it, with SCRAM and channel binding (RFC 5802): both sides prove that they know it, it is never sent, and a
 * recorded or relayed login is useless.
 *
 * @param expiry only explains a refusal; the server has its own copy
 */
public record Token(String id, String secret, Instant expiry) {
    public static final String ROLE_PREFIX = "pgraft_token_";
    public static final Duration DEFAULT_VALIDITY = Duration.ofDays(1);
    public static final String NEW_ONE = "Run pgraft token on a member to get a new one.";

    private static final Pattern FORMAT =
            Pattern.compile("([0-9a-f]{8})\\.([0-9a-f]{32})\\.([0-9a-f]{8,10})[0-9a-f]{4}");

    /** @throws ToolException if the text is not one of {@link #text} */
    public static Token parse(String text) {
        final Matcher parts = FORMAT.matcher(text.strip());
        if (parts.matches()) {
            final Token token = new Token(
                    parts.group(1), parts.group(2), Instant.ofEpochSecond(Long.parseLong(parts.group(3), 16)));
            if (token.text().equals(text.strip())) {
                return token;
            }
        }
        throw ToolException.usage(
                "the token is incomplete or mistyped",
                "Copy the whole line that pgraft init or pgraft token has printed.");
    }

    public String role() {
        return ROLE_PREFIX + id;
    }

    /** Complete it with {@link Endpoint#at}. */
    public Endpoint login() {
        return Endpoint.ofMember(role(), secret);
    }

    /** The form for people. It ends with a checksum. */
    public String text() {
        final String parts = id + "." + secret + "." + Long.toHexString(expiry.getEpochSecond());
        final CRC32C checksum = new CRC32C();
        checksum.update(parts.getBytes(StandardCharsets.US_ASCII));
        return parts + HexFormat.of().toHexDigits((short) checksum.getValue());
    }

    /** Logs in to a member, which may be restarting. */
    public Session logIn(HostPort member, Output out) throws InterruptedException {
        return Wait.retry(Duration.ofSeconds(15), () -> {
            try {
                return logIn(member.host(), member.port());
            } catch (ToolException e) {
                if (e.isTemporary()) {
                    out.progress(member.host() + " does not respond; trying again for 15 seconds");
                }
                throw e;
            }
        });
    }

    private Session logIn(String host, int port) {
        try {
            return Session.open(login().at(host, port));
        } catch (ToolException e) {
            final String cause = e.getMessage();
            if (cause.contains(role())) {
                throw ToolException.failed(
                                expiry.isBefore(Instant.now())
                                        ? "the token has expired at " + expiry
                                        : host
                                                + " does not accept the token: it was revoked, or belongs to"
                                                + " another cluster",
                                NEW_ONE)
                        .withDetail(cause);
            }
            if (cause.matches("(?s).*(channel binding|SSL was required|server signature).*")) {
                throw ToolException.failed(
                                host + " has not proved that it knows the token",
                                "Check the address. The token can also be revoked, or belong to another cluster. "
                                        + NEW_ONE)
                        .withDetail(cause);
            }
            if (cause.contains("could not translate host name")) {
                throw ToolException.usage(cause, "Correct the name, or use an IP address.");
            }
            throw ToolException.notAccepted(
                    cause.replaceFirst("(?s)\n.*", ""),
                    "Specify a running member that is not a witness. The port is that of PostgreSQL, and its"
                            + " firewall must admit this machine.");
        }
    }

    /** Prints the token, and the command that uses it. */
    public void show(Output out, String address) {
        out.say("To add a server, run on its machine:");
        out.say("  pgraft join " + address);
        out.say("To connect an application, run on its machine:");
        out.say("  pgraft pooler setup " + address);
        out.say("Both ask for this token, which gives access to all data until " + expiry + ":");
        out.say("  " + text());
        out.field("address", address);
        out.field("token", text());
        out.field("expires", expiry.toString());
    }

    /** Omits the secret. */
    @Override
    public String toString() {
        return id;
    }
}
