package org.pgraft.fauxdb;

import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.pgraft.fauxdb.command.Expiry;
import org.pgraft.fauxdb.command.Services;
import org.pgraft.fauxdb.config.Root;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.replica.Status.Role;
import org.pgraft.fauxdb.watch.Tails;
import org.pgraft.fauxdb.wire.Server;
import org.slf4j.LoggerFactory;

/**
 * Starts an instance. It has no state that must survive, so a signal simply ends it, and PostgreSQL rolls back what is
 * open.
 */
public final class Main {
    private Main() {}

    /** @param arguments files with settings, and settings of the form name=value */
    public static void main(String[] arguments) {
        Map.of(
                        "showDateTime",
                        "true",
                        "dateTimeFormat",
                        "yyyy-MM-dd HH:mm:ss.SSS z",
                        "showThreadName",
                        "false",
                        "showLogName",
                        "false")
                .forEach((name, value) -> System.getProperties().putIfAbsent("org.slf4j.simpleLogger." + name, value));
        try {
            start(Settings.of(List.of(arguments)));
        } catch (IOException | IllegalArgumentException e) {
            System.err.println("fauxdb: " + e.getMessage());
            System.exit(2);
        }
    }

    private static void start(Settings settings) throws IOException {
        Services services = Services.create(settings);
        Server server = new Server(services);
        Root.giveUp();
        services.monitor().check();
        server.listen();
        if (settings.metricsPort() != 0) {
            StatusPages.start(services, server);
        }
        // A single instance has no other one to which its clients could change.
        repeat(
                "check PostgreSQL",
                Duration.ofMillis(settings.members().size() > 1 ? 100 : 500),
                services.monitor()::check);
        if (settings.members().size() > 1) {
            repeat("check the standbys", Duration.ofMillis(1), services.replication()::poll);
        }
        repeat("expire sessions", Duration.ofSeconds(1), () -> {
            services.cursors().expire(System.nanoTime());
            services.transactions().expire(System.nanoTime());
            services.changeStreams().expire(System.nanoTime());
        });
        repeat("check the users", Duration.ofSeconds(1), () -> {
            if (services.monitor().status().role() != Role.UNAVAILABLE) {
                List<String> ended = services.postgres().accounts().review(services.postgres()::openOwn);
                // The end of a transaction waits for its command.
                services.activity().cancelLoggedOut(services.postgres().accounts());
                ended.forEach(services.transactions()::endAll);
            }
        });
        repeat(
                "look for changes",
                Duration.ofMillis(1),
                () -> services.changeStreams().pollWhenDue(Clock.systemUTC()));
        repeat("wake tailable cursors", Tails.INTERVAL, services.tails()::poll);
        repeat("delete old changes", Duration.ofSeconds(1), () -> {
            if (services.monitor().status().role() == Role.PRIMARY) {
                services.changeStreams().trim(Instant.now());
            }
        });
        repeat("expire documents", Duration.ofSeconds(settings.ttlIntervalSeconds()), () -> Expiry.run(services));
        keepHeapSmall();
        LoggerFactory.getLogger(Main.class)
                .info(
                        "listening on {} port {}, {} authentication, {} TLS",
                        settings.listenAddress().getHostAddress(),
                        settings.port(),
                        settings.authentication() ? "with" : "without",
                        settings.tlsKeyFile().isEmpty() ? "without" : "with");
    }

    /** The serial collector of Java 25 would collect old objects only when the heap has reached its limit. */
    private static void keepHeapSmall() {
        Runtime runtime = Runtime.getRuntime();
        AtomicLong size = new AtomicLong(runtime.totalMemory());
        repeat("collect garbage", Duration.ofMillis(100), () -> {
            if (runtime.totalMemory() > size.get()) {
                System.gc();
            }
            size.set(runtime.totalMemory());
        });
    }

    private static void repeat(String name, Duration interval, Runnable task) {
        // A failure that lasts is logged once.
        AtomicReference<String> lastFailure = new AtomicReference<>();
        Executors.newSingleThreadScheduledExecutor(body -> new Thread(body, name))
                .scheduleWithFixedDelay(
                        () -> {
                            try {
                                task.run();
                                lastFailure.set(null);
                            } catch (RuntimeException | Error e) {
                                if (!e.toString().equals(lastFailure.getAndSet(e.toString()))) {
                                    LoggerFactory.getLogger(Main.class).warn("could not {}: {}", name, e.toString());
                                }
                            }
                        },
                        interval.toMillis(),
                        interval.toMillis(),
                        TimeUnit.MILLISECONDS);
    }
}
