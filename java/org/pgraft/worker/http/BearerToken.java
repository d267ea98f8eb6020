package org.pgraft.worker.http;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Base64;

/**
 * Accepts requests with the configured bearer token (RFC 6750). Browsers cannot send one, but they ask for a user and a
 * password (RFC 7617). So the token is also accepted as the password of any user.
 *
 * <p>Stateless.
 */
final class BearerToken {
    /** The response to a request that is not accepted. */
    static final PageResponse CHALLENGE = PageResponse.of(PageResponse.UNAUTHORIZED)
            .with("WWW-Authenticate", "Bearer realm=\"pgraft\"")
            .with("WWW-Authenticate", "Basic realm=\"pgraft\"");

    private static final String BEARER = "Bearer ";
    private static final String BASIC = "Basic ";

    private BearerToken() {}

    /** @param wanted the current token; empty to accept all requests */
    static boolean accepts(PageRequest request, String wanted) {
        return wanted.isEmpty() || isSame(tokenIn(request.authorization()), wanted);
    }

    /** The token in a header; empty if there is none. */
    private static String tokenIn(String header) {
        if (header.startsWith(BEARER)) {
            return header.substring(BEARER.length());
        }
        if (!header.startsWith(BASIC)) {
            return "";
        }
        try {
            final byte[] pair = Base64.getDecoder().decode(header.substring(BASIC.length()));
            final String text = new String(pair, StandardCharsets.UTF_8);
            return text.substring(text.indexOf(':') + 1);
        } catch (IllegalArgumentException e) {
            // The header is malformed.
            return "";
        }
    }

    /** Compares in constant time, so that the response time reveals nothing about the token. */
    private static boolean isSame(String shown, String wanted) {
        return MessageDigest.isEqual(shown.getBytes(StandardCharsets.UTF_8), wanted.getBytes(StandardCharsets.UTF_8));
    }
}
