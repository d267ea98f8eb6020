package org.pgraft.worker.http;

import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Health check pages for load balancers. Status 200 means that a node may receive connections. GET also returns one
 * line of JSON. HEAD and OPTIONS, which HAProxy's httpchk sends, return only the status. Paths, parameters and status
 * codes are those of Patroni, so that load balancers need no other configuration.
 *
 * <p>Thread-safe. Each response is computed from the current state of the engine.
 */
final class HealthPages {
    private static final String ALLOWED = "GET, HEAD, OPTIONS";
    private static final Set<String> METHODS = Set.of(ALLOWED.split(", "));

    /** A number of bytes, or a number with a unit, for example 16kB, 64MB or 1GB. */
    private static final Pattern SIZE = Pattern.compile("(\\d+(?:\\.\\d+)?) *([KMGT]?)B?", Pattern.CASE_INSENSITIVE);

    private static final String UNITS = "KMGT";
    private static final int UNIT_FACTOR = 1024;

    /** No standby meets this limit. */
    private static final long NO_STANDBY = -1;

    /** The value of the parameter "lag" is not a size. */
    private static final long INVALID = -2;

    private final Supplier<Health> health;
    private final Map<String, BiPredicate<Health, Long>> checks = new HashMap<>();

    HealthPages(Supplier<Health> health) {
        this.health = health;
        // Any response means that the worker is alive.
        add((now, lag) -> true, "/live", "/liveness");
        add((now, lag) -> now.isHealthy(), "/health");
        add((now, lag) -> now.isReady(), "/ready");
        add((now, lag) -> now.isLeader(), "/leader");
        add((now, lag) -> now.isPrimary(), "/", "/primary", "/read-write", "/master");
        add(Health::isReplica, "/replica");
        add(Health::isReadable, "/read-only", "/readiness");
        add(Health::isSynchronous, "/synchronous", "/sync", "/quorum");
        add(Health::isAsynchronous, "/asynchronous", "/async");
        add(
                (now, lag) -> now.isPrimary() || now.isSynchronous(lag),
                "/read-only-sync",
                "/read-only-synchronous",
                "/read-only-quorum");
    }

    private void add(BiPredicate<Health, Long> good, String... paths) {
        for (String path : paths) {
            checks.put(path, good);
        }
    }

    /** Does not block. */
    PageResponse respond(PageRequest request) {
        if (!METHODS.contains(request.method())) {
            return PageResponse.of(PageResponse.METHOD_NOT_ALLOWED).with("Allow", ALLOWED);
        }
        final BiPredicate<Health, Long> good = checks.get(request.path());
        if (good == null) {
            return PageResponse.of(PageResponse.NOT_FOUND);
        }
        final long maximumLag = maximumLag(request.parameters());
        if (maximumLag == INVALID) {
            return PageResponse.of(PageResponse.BAD_REQUEST);
        }
        final Health now = health.get();
        // The primary has no tags either. Only the pages that look for a primary ignore them.
        final boolean lacksTag = maximumLag == NO_STANDBY && request.path().startsWith("/read-only");
        final boolean passes = !lacksTag && good.test(now, maximumLag);
        final int status = passes ? PageResponse.OK : PageResponse.UNAVAILABLE;
        return request.method().equals("OPTIONS")
                ? PageResponse.of(status).with("Allow", ALLOWED)
                : PageResponse.of(status, "application/json", now.toJson());
    }

    /** Returns the highest lag that the load balancer accepts for a standby, in bytes. */
    private static long maximumLag(Map<String, List<String>> parameters) {
        if (parameters.keySet().stream().anyMatch(name -> name.startsWith("tag_"))) {
            // Nodes have no tags. Patroni excludes servers that lack a wanted tag.
            return NO_STANDBY;
        }
        final List<String> lags = parameters.getOrDefault("lag", List.of());
        return lags.isEmpty() ? Health.ANY_LAG : bytes(lags.getLast());
    }

    private static long bytes(String size) {
        final Matcher parts = SIZE.matcher(size);
        if (!parts.matches()) {
            return INVALID;
        }
        final int power =
                parts.group(2).isEmpty() ? 0 : UNITS.indexOf(parts.group(2).toUpperCase(Locale.ROOT)) + 1;
        return (long) (Double.parseDouble(parts.group(1)) * Math.pow(UNIT_FACTOR, power));
    }
}
