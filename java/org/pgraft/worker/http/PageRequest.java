package org.pgraft.worker.http;

import java.util.List;
import java.util.Map;

/**
 * An HTTP request for a page. Immutable.
 *
 * @param parameters the decoded parameters of the query
 * @param authorization the header with this name; empty if there is none
 * @param accept the header with this name; empty if there is none
 */
record PageRequest(
        String method, String path, Map<String, List<String>> parameters, String authorization, String accept) {
    /** Health checks show only the role of the node, so they need neither the token nor TLS. */
    boolean isHealthCheck() {
        return !path.startsWith("/metrics") && !path.startsWith(StatusPages.PATH);
    }
}
