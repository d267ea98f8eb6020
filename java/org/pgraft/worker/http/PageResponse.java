package org.pgraft.worker.http;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * An HTTP response. Immutable.
 *
 * @param body is not sent after a request with the method HEAD
 */
record PageResponse(int status, List<Map.Entry<String, String>> headers, String body) {
    static final int OK = 200;
    static final int BAD_REQUEST = 400;
    static final int UNAUTHORIZED = 401;
    static final int NOT_FOUND = 404;
    static final int METHOD_NOT_ALLOWED = 405;
    static final int FAILED = 500;
    static final int UNAVAILABLE = 503;

    /** Too many requests wait. */
    static final PageResponse BUSY = of(UNAVAILABLE).with("Retry-After", "1");

    /** A response without a body. */
    static PageResponse of(int status) {
        return new PageResponse(status, List.of(), "");
    }

    /** A response with a body of this content type. */
    static PageResponse of(int status, String type, String body) {
        return new PageResponse(status, List.of(Map.entry("Content-Type", type)), body);
    }

    /** Returns the same response with another header. */
    PageResponse with(String name, String value) {
        return new PageResponse(
                status,
                Stream.concat(headers.stream(), Stream.of(Map.entry(name, value)))
                        .toList(),
                body);
    }
}
