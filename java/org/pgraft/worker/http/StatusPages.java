package org.pgraft.worker.http;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.pgraft.shared.os.DurableFile;

/**
 * The status page for people at {@code /status}, and its data at {@code /status.json}. The page is static. It reads the
 * data repeatedly.
 *
 * <p>Thread-safe.
 */
final class StatusPages {
    static final String PATH = "/status";
    private static final String ALLOWED = "GET, HEAD";

    /** The data can take a second if the leader does not answer. Some threads must remain for the metrics. */
    private static final int READERS_MAX = MetricsServer.THREADS / 2;

    private final Supplier<String> status;
    private final Semaphore readers = new Semaphore(READERS_MAX);
    private final String page;
    private final String policy;

    /** @param status returns the data as JSON; may block for a second */
    StatusPages(Supplier<String> status) throws IOException {
        this.status = status;
        try (InputStream file = StatusPages.class.getResourceAsStream("status.html")) {
            page = new String(file.readAllBytes(), StandardCharsets.UTF_8);
        }
        policy = "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; connect-src 'self';"
                + " img-src data:; script-src " + hash("script") + "; style-src " + hash("style");
    }

    /** The hash by which the content security policy admits the page's only element with this name. */
    private String hash(String element) {
        final int start = page.indexOf("<" + element + ">") + element.length() + 2;
        final String content = page.substring(start, page.indexOf("</" + element + ">"));
        final byte[] digest = DurableFile.digest("SHA-256").digest(content.getBytes(StandardCharsets.UTF_8));
        return "'sha256-" + Base64.getEncoder().encodeToString(digest) + "'";
    }

    PageResponse respond(PageRequest request) {
        if (!request.method().matches("GET|HEAD")) {
            return PageResponse.of(PageResponse.METHOD_NOT_ALLOWED).with("Allow", ALLOWED);
        }
        if (request.path().equals(PATH)) {
            return uncached("text/html; charset=utf-8", page).with("Content-Security-Policy", policy);
        }
        if (!request.path().equals(PATH + ".json")) {
            return PageResponse.of(PageResponse.NOT_FOUND);
        }
        if (!readers.tryAcquire()) {
            return PageResponse.BUSY;
        }
        try {
            return uncached("application/json", status.get());
        } finally {
            readers.release();
        }
    }

    private static PageResponse uncached(String type, String text) {
        return PageResponse.of(PageResponse.OK, type, text)
                .with("Cache-Control", "no-store")
                .with("X-Content-Type-Options", "nosniff");
    }
}
