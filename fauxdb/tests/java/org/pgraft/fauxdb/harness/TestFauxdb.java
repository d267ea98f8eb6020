package org.pgraft.fauxdb.harness;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** An instance of FauxDB, started as users start it. Its log is in target/logs. */
public final class TestFauxdb implements AutoCloseable {
    private final int port;
    private final Path log;
    private final Process process;

    /** @param settings of the form name=value */
    public TestFauxdb(int port, String postgresUrl, String... settings) {
        this(List.of(), port, postgresUrl, settings);
    }

    /** @param launcher a program that changes the environment, and then executes its further arguments */
    public TestFauxdb(List<String> launcher, TestPostgres postgres) {
        this(launcher, Programs.freePort(), postgres.url());
    }

    private TestFauxdb(List<String> launcher, int port, String postgresUrl, String... settings) {
        this.port = port;
        List<String> command = new ArrayList<>(launcher);
        command.addAll(List.of("bin/fauxdb", "run", "port=" + port, "postgres_url=" + postgresUrl));
        command.addAll(List.of(settings));
        try {
            log = Files.createTempFile(Files.createDirectories(Path.of("target/logs")), "fauxdb-" + port + "-", ".log");
            process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(log.toFile())
                    .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Programs.await("FauxDB listens", () -> log().contains("listening on") || !process.isAlive());
        if (!process.isAlive()) {
            throw new AssertionError(log());
        }
    }

    public TestFauxdb(TestPostgres postgres, String... settings) {
        this(Programs.freePort(), postgres.url(), settings);
    }

    public int port() {
        return port;
    }

    public long pid() {
        return process.pid();
    }

    public String uri() {
        return "mongodb://127.0.0.1:" + port + "/";
    }

    /**
     * Without the name of the replica set, the Java driver would send writes to a single host even if it is not the
     * primary.
     */
    public MongoClient connect() {
        return MongoClients.create(uri() + "?replicaSet=pgraft");
    }

    public long residentMegabytes() {
        return Long.parseLong(read(Path.of("/proc/" + pid() + "/status")).replaceAll("(?s).*VmRSS:\\s*(\\d+).*", "$1"))
                / 1024;
    }

    /** The value of a metric without labels. */
    public static long metric(int metricsPort, String name) {
        try (InputStream page = URI.create("http://127.0.0.1:" + metricsPort + "/metrics")
                .toURL()
                .openStream()) {
            return Long.parseLong(new String(page.readAllBytes(), StandardCharsets.UTF_8)
                    .replaceAll("(?s).*\\n" + name + " (\\d+).*", "$1"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public String log() {
        return read(log);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Kills the process. */
    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
