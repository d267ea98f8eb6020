package org.pgraft.consensus.membership;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.version.LaterVersionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the files in {@code pgraft.credentials_dir} current, and puts them to use: it renews the certificate, and
 * installs the steps of a rotation. Without that setting, it does nothing.
 *
 * <p>Thread-safe. Only the calls at the start of the engine block. One thread, which exists only while it has work,
 * changes the files.
 */
public final class CredentialKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(CredentialKeeper.class);
    private static final long PROGRAM_SECONDS = 60;
    private static final int TASKS_MAX = 4;

    private final Credentials tls;

    /** Tasks can be dropped, because senders repeat their credentials until these are in use. */
    private final Executor thread = new ThreadPoolExecutor(
            0,
            1,
            1,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(TASKS_MAX),
            task -> EngineThreads.daemon("pgraft-credentials", task),
            new ThreadPoolExecutor.DiscardPolicy());

    private volatile Settings settings;
    private volatile Optional<SharedCredentials> used = Optional.empty();
    private volatile String error = "";

    /** @param tls the certificates of the peer port, loaded after {@link #prepare} */
    public CredentialKeeper(Settings settings, Credentials tls) {
        this.settings = settings;
        this.tls = tls;
        attempt(directory -> used = Optional.of(directory.read()));
    }

    /**
     * Before the engine starts: completes an interrupted change, and renews a certificate that may have expired.
     *
     * @throws ConfigException if the files are from a later version
     */
    public static void prepare(Settings settings) throws ConfigException {
        if (settings.credentialsDir().isEmpty()) {
            return;
        }
        try {
            if (updateFiles(
                    settings, new CredentialsDirectory(settings.credentialsDir().get()))) {
                reloadServer(settings);
            }
        } catch (LaterVersionException e) {
            throw new ConfigException(e.getMessage(), LaterVersionException.HINT);
        } catch (IOException e) {
            // The present files may still work, for example on a full disk.
            LOG.warn("could not update the files in pgraft.credentials_dir: {}", e.toString());
        }
    }

    /** Whether this node has already formed its cluster once. Reads the disk. */
    public boolean hasFormedCluster() {
        return settings.credentialsDir()
                .filter(path -> Files.exists(new CredentialsDirectory(path).formed(settings.clusterId())))
                .isPresent();
    }

    /** The role for connections to the other servers; empty without managed credentials. */
    public String role() {
        return used.map(credentials -> credentials.used().role()).orElse("");
    }

    Optional<SharedCredentials> used() {
        return used;
    }

    /** Why the last change has failed; empty if it has not. */
    String error() {
        return error;
    }

    /** Called after a reload of the settings. */
    public void reload(Settings changed) {
        settings = changed;
        check();
    }

    /** Renews the certificate if that is due, and installs credentials that the program {@code pgraft} has proposed. */
    public void check() {
        inBackground(directory -> {
            try {
                acceptProposal(directory);
            } finally {
                // A proposal that stays must not prevent the renewal.
                use(directory);
            }
        });
    }

    /** Deletes the proposal, also a malformed one. That of a later version stays until this member has the version. */
    private static void acceptProposal(CredentialsDirectory directory) throws IOException {
        if (Files.notExists(directory.proposed())) {
            return;
        }
        final byte[] bytes = Files.readAllBytes(directory.proposed());
        final SharedCredentials proposed;
        try {
            proposed = SharedCredentials.decode(bytes);
        } catch (IOException e) {
            if (!(e instanceof LaterVersionException)) {
                Files.delete(directory.proposed());
            }
            throw e;
        }
        Files.delete(directory.proposed());
        store(directory, proposed);
    }

    /** After a long suspension or a jump of the clock, a renewal must not wait for the next regular check. */
    public void checkIfExpired() {
        if (tls.expiry().filter(Instant.now()::isAfter).isPresent()) {
            check();
        }
    }

    /** Installs the credentials of another member, if they are newer. */
    void offer(SharedCredentials offered) {
        inBackground(directory -> {
            store(directory, offered);
            use(directory);
        });
    }

    private static void store(CredentialsDirectory directory, SharedCredentials offered) throws IOException {
        if (offered.replaces(directory.read())) {
            directory.write(offered);
        }
    }

    private void use(CredentialsDirectory directory) throws IOException, ConfigException {
        final Optional<SharedCredentials> stored = Optional.of(directory.read());
        if (updateFiles(settings, directory) || !stored.equals(used)) {
            tls.reload(settings.tls(), settings.advertisedHost());
            used = stored;
            reloadServer(settings);
        }
    }

    private interface Task {
        void run(CredentialsDirectory directory) throws IOException, ConfigException;
    }

    private void inBackground(Task task) {
        if (settings.credentialsDir().isPresent()) {
            thread.execute(() -> attempt(task));
        }
    }

    private void attempt(Task task) {
        try {
            if (settings.credentialsDir().isPresent()) {
                task.run(new CredentialsDirectory(settings.credentialsDir().get()));
            }
            error = "";
        } catch (IOException | ConfigException e) {
            final String message = "could not update the files in pgraft.credentials_dir: " + e;
            if (!message.equals(error)) {
                LOG.warn(message);
            }
            error = message;
        }
    }

    /** Returns whether there is a new certificate. Another process creates it, so that the worker stays small. */
    private static boolean updateFiles(Settings settings, CredentialsDirectory directory) throws IOException {
        final SharedCredentials credentials = directory.read();
        directory.derive(credentials);
        if (!directory.needsCertificate(credentials, Instant.now())) {
            return false;
        }
        run(
                System.getProperty("java.home") + "/bin/java",
                "-Xmx64m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-cp",
                System.getProperty("pgraft.tool.directory") + "/*",
                CredentialsDirectory.class.getName(),
                directory.path().toString(),
                settings.name(),
                settings.advertisedHost());
        LOG.info("renewed the certificate in \"{}\"", directory.certificate());
        return true;
    }

    /** PostgreSQL and the metrics port can use the same files. */
    private static void reloadServer(Settings settings) throws IOException {
        run(
                settings.failover().programs() + "/pg_ctl",
                "reload",
                "-s",
                "-D",
                settings.pgdata().toString());
    }

    private static void run(String... command) throws IOException {
        final List<String> output = new ArrayList<>();
        try {
            Program.of(List.of(command))
                    .withInheritedLocale()
                    .without(Set.of("JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVA_OPTIONS")::contains)
                    .within(Duration.ofSeconds(PROGRAM_SECONDS))
                    .runOrFail(output::add);
        } catch (IOException e) {
            // The first line of a stack trace has the reason.
            throw output.isEmpty() ? e : new IOException(command[0] + " failed: " + output.get(0), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(command[0] + " was interrupted", e);
        }
    }
}
