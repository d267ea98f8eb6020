package org.pgraft.database.config;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.ServerMaintenance;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.proto.ConfigProtos.ConfigQuestionProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.ConfigException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the server of this node use the stored configuration. It compares the files with it after each change and each
 * reload, so it also repairs files that were restored or overwritten.
 *
 * <p>Threads: the rounds of failover call {@link #follow}. Any thread may call the other methods, and none blocks. All
 * files are used by one thread, which starts when it is first needed.
 */
public final class ConfigKeeper implements ServerConfig, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConfigKeeper.class);
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_MILLIS = 5;

    private final ConfigStore store;
    private final PostgresServer server;
    private final EventSink events;
    private final BootClock clock;
    private final ScheduledExecutorService thread = EngineThreads.single("pgraft-config");
    private volatile Runnable changed = () -> {};
    private volatile Settings settings;
    private volatile Outcome outcome = new Outcome(-1, 0, "", false);
    private volatile boolean busy;

    /** A store that has not caught up since the start can have an older version than the files. */
    private volatile boolean caughtUp;

    /** The last task, and when it began. Only the rounds use them. */
    private Task task;

    private long taskNanos;

    /** Everything that requires another look at the files if it changes. */
    private record Task(
            long version,
            long restart,
            Settings settings,
            boolean adopts,
            boolean started,
            String recoveryError,
            PostgresServer.Problem problem) {}

    public ConfigKeeper(
            Settings settings, ConfigStore store, PostgresServer server, EventSink events, BootClock clock) {
        this.settings = settings;
        this.store = store;
        this.server = server;
        this.events = events;
        this.clock = clock;
        if (settings.failover().enabled() && settings.credentialsDir().isPresent()) {
            thread.scheduleWithFixedDelay(
                    new MemberLines(settings, server)::keep, 0, MemberLines.INTERVAL_SECONDS, TimeUnit.SECONDS);
        }
    }

    @Override
    public void onChange(Runnable requestRound) {
        changed = requestRound;
    }

    /** Called after each reload. */
    public void reload(Settings reloaded) {
        settings = reloaded;
        if (exists()) {
            changed.run();
        }
    }

    /** The settings after the last reload. */
    public Settings settings() {
        return settings;
    }

    /** Called after each applied entry. */
    public void applied() {
        if (caughtUp && !busy && store.version() > outcome.version()) {
            changed.run();
        }
    }

    @Override
    public boolean exists() {
        return store.version() > 0;
    }

    /** Whether the server has tried to use its latest version. */
    public boolean isCurrent() {
        return caughtUp && outcome.version() == store.version();
    }

    @Override
    public boolean hasFailed() {
        return outcome.version() > 0 && !outcome.error().isEmpty();
    }

    @Override
    public boolean isDelayed() {
        return settings.failover().priority() == 0
                && !ServerSetting.parse(settings.serverSettings())
                        .get("recovery_min_apply_delay")
                        .value()
                        .equals("0");
    }

    @Override
    public Optional<Outcome> follow(ServerReport own, long restart, boolean first) {
        final boolean adopts = own.serving().admitted() && (first || settings.configVersion() != 0);
        final long version = store.version();
        if (!caughtUp) {
            catchUp();
            return Optional.empty();
        }
        if (version == 0 && restart == 0 && !adopts && !busy) {
            outcome = new Outcome(0, 0, "", false);
            return Optional.of(outcome);
        }
        final Task next = new Task(
                version,
                restart,
                settings,
                adopts,
                own.promotable(),
                server.failedRecovery()
                        .map(PostgresServer.FailedRecovery::reason)
                        .orElse(""),
                server.problem());
        final boolean retry = !outcome.error().isEmpty() && clock.nanos() - taskNanos > TIMEOUT_NANOS;
        if (!busy && (retry || !next.equals(task))) {
            task = next;
            taskNanos = clock.nanos();
            busy = true;
            thread.execute(() -> run(next));
        }
        return Optional.of(outcome).filter(last -> last.version() == version && last.restart() == restart);
    }

    private void catchUp() {
        if (!busy) {
            busy = true;
            store.catchUp(clock.nanos() + TIMEOUT_NANOS).thenAccept(response -> {
                caughtUp = Responses.isOk(response);
                busy = false;
                if (caughtUp) {
                    changed.run();
                }
            });
        }
    }

    private void run(Task due) {
        final Outcome before = outcome;
        try {
            outcome = update(due);
        } catch (IOException | PgraftException e) {
            outcome = new Outcome(due.version(), due.restart(), describe(e), before.written());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (!outcome.error().isEmpty() && !outcome.error().equals(before.error())) {
            LOG.warn(
                    "this server cannot use version {} of the cluster's configuration: {}",
                    outcome.version(),
                    outcome.error());
        }
        busy = false;
        changed.run();
    }

    private Outcome update(Task due) throws IOException, InterruptedException, PgraftException {
        final Configuration wanted = store.current();
        final long used = settings.configVersion();
        final Installer installer = new Installer(settings);
        final Fallback fallback = new Fallback(settings.pgdata());
        if (wanted.version() == 0 && due.adopts()) {
            adopt(wanted.with(installer.inherited(), "", System.currentTimeMillis()));
        }
        if (fallback.isTrying() && !due.recoveryError().isEmpty()) {
            fallback.recordFailure(used, due.recoveryError());
        } else if (fallback.isTrying() && due.started()) {
            fallback.discard();
        }
        final boolean ordered = due.restart() != 0 && due.restart() != outcome.restart();
        if (ordered) {
            fallback.forgetFailure();
        }

        // A library can disappear while new settings wait for the restart.
        final boolean suspect =
                due.problem() != PostgresServer.Problem.NONE || !outcome.error().isEmpty();
        String error = installer.install(
                wanted, ordered || (suspect && (due.restart() != 0 || Files.exists(fallback.settings()))));
        if (installer.hasWritten() || (error.isEmpty() && wanted.version() != 0 && used != wanted.version())) {
            if (!reloadServer() || settings.configVersion() != wanted.version()) {
                error = error.isEmpty() ? "the server has not reloaded its configuration files" : error;
            } else if (used != wanted.version()) {
                events.report(EventKind.CONFIG_CHANGED, "version " + wanted.version());
            }
        }
        // With a reload, the server also notices programs that were replaced within the last second.
        if (ordered && error.isEmpty() && !installer.hasWritten() && !reloadServer()) {
            error = "the server has not reloaded its configuration files";
        }
        // The new values can be those that the server uses already.
        if (error.isEmpty()
                && !fallback.isTrying()
                && ServerSetting.parse(settings.serverSettings()).values().stream()
                        .noneMatch(ServerSetting::isPending)) {
            fallback.discard();
        }
        return new Outcome(wanted.version(), due.restart(), error, outcome.written() || installer.hasWritten());
    }

    /** The files can be from an earlier cluster, for example from a base backup. Their settings must not get lost. */
    private void adopt(Configuration found) throws PgraftException {
        if (found.version() > 0) {
            store.replace(found, TIMEOUT_NANOS);
        }
    }

    private boolean reloadServer() throws InterruptedException {
        final ServerMaintenance maintenance = server.maintenance();
        final long deadline = clock.nanos() + TIMEOUT_NANOS;
        maintenance.reload();
        while (maintenance.isReloading() && clock.nanos() < deadline) {
            Thread.sleep(POLL_MILLIS);
        }
        return !maintenance.isReloading();
    }

    /**
     * Answers a {@code ConfigQuestionProto} of a member, which can be this one.
     *
     * @throws PgraftException if it is malformed
     */
    public CompletableFuture<ByteBuffer> answer(ByteBuffer bytes) throws PgraftException {
        final ConfigQuestionProto question = Messages.decode(bytes, ConfigQuestionProto.parser(), "question");
        if (!settings.failover().enabled()) {
            return Responses.failed(Errors.wrongState("failover is turned off", ""));
        }
        final long askedNanos = clock.nanos();
        return EngineThreads.respond(thread, () -> {
            try {
                // After a slow trial, the questions that have piled up must not cause further ones.
                return clock.nanos() - askedNanos > TIMEOUT_NANOS
                        ? Responses.error(Errors.timedOut("the configuration files"))
                        : NamedRow.response(rows(question));
            } catch (ConfigException | IOException e) {
                return Responses.error(Errors.badArgument(describe(e), ""));
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return Responses.error(Errors.stopping());
            }
        });
    }

    private List<NamedRow> rows(ConfigQuestionProto question)
            throws ConfigException, IOException, InterruptedException, PgraftException {
        final Installer installer = new Installer(settings);
        if (question.getKind() == ConfigQuestionProto.Kind.CHECK) {
            return installer.check(store.current().values(), Configuration.apply(Map.of(), question.getSettingsList()));
        }
        final Map<String, ServerSetting> inUse = installer.inUse();
        if (question.getKind() == ConfigQuestionProto.Kind.PROGRESS) {
            inUse.values().removeIf(setting -> setting.source().equals(ServerSetting.DEFAULT) && !setting.isPending());
        }
        return new MemberSettings(outcome.version(), outcome.error(), installer.isWitness(), inUse).rows();
    }

    /** The version that the server has read. */
    public long usedVersion() {
        return settings.configVersion();
    }

    /**
     * The number of shareable settings that this server does not take from the cluster although it should, or that
     * {@code ALTER SYSTEM} has set. Empty if unknown.
     */
    public OptionalLong differences() {
        if (!caughtUp) {
            return OptionalLong.empty();
        }
        try {
            final Installer installer = new Installer(settings);
            final Map<String, ServerSetting> inUse = installer.own(ServerSetting.parse(settings.serverSettings()));
            final Map<String, String> wanted = installer.own(store.current().values());
            final long count = Stream.concat(inUse.keySet().stream(), wanted.keySet().stream())
                    .distinct()
                    .filter(name -> {
                        final ServerSetting setting = inUse.getOrDefault(name, ServerSetting.MISSING);
                        return (setting.differsFrom(wanted.get(name))
                                        || setting.source().equals(ServerSetting.ALTER_SYSTEM))
                                && !SharedSettings.isFile(name)
                                && SharedSettings.canShare(name);
                    })
                    .count();
            return OptionalLong.of(Math.max(count, hasFailed() ? 1 : 0));
        } catch (PgraftException storeIsClosed) {
            return OptionalLong.empty();
        }
    }

    /** The message of some exceptions is only a path. */
    private static String describe(Exception cause) {
        return cause instanceof FileSystemException file && file.getReason() == null
                ? (file instanceof AccessDeniedException ? "permission denied: " : "could not access ") + file.getFile()
                : String.valueOf(cause.getMessage());
    }

    @Override
    public void close() {
        thread.shutdown();
    }
}
