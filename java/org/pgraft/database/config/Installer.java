package org.pgraft.database.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.shared.os.ConfigException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks configurations on this server, and puts them in place. No file changes before a {@link TrialStart} has passed,
 * because PostgreSQL exits at an invalid value before it loads pgraft.
 *
 * <p>An instance serves one task of the thread of {@link ConfigKeeper}. The methods block.
 */
final class Installer {
    private static final Logger LOG = LoggerFactory.getLogger(Installer.class);

    /** PostgreSQL applies the value of the server to a login before the options of the client, and before any hook. */
    private static final String TRANSACTION_TIMEOUT = "transaction_timeout";

    private final Settings settings;
    private final Map<String, ServerSetting> server;
    private final ManagedFiles files;
    private final Fallback fallback;
    private boolean written;

    Installer(Settings settings) {
        this.settings = settings;
        server = ServerSetting.parse(settings.serverSettings());
        files = ManagedFiles.of(settings, server);
        fallback = new Fallback(settings.pgdata());
    }

    boolean isWitness() {
        return settings.failover().priority() == FailoverSettings.WITNESS;
    }

    /** The part of a configuration that applies to this server. */
    <T> Map<String, T> own(Map<String, T> values) {
        final Map<String, T> own = new TreeMap<>(values);
        own.keySet().removeIf(name -> isWitness() && !SharedSettings.appliesToWitness(name));
        return own;
    }

    /** What the files have from an earlier cluster. After an upgrade, they can include the file of the old server. */
    Map<String, String> inherited() throws IOException {
        final Map<String, String> values = files.installed();
        server.forEach((name, setting) -> {
            if (setting.source().equals(ServerSetting.CLUSTER) && SharedSettings.canShare(name)) {
                values.put(name, setting.written());
            }
        });
        return values;
    }

    /** The settings in use, and the access rules. */
    Map<String, ServerSetting> inUse() throws IOException {
        final Map<String, ServerSetting> all = new TreeMap<>(server);
        all.putAll(files.accessRules());
        all.keySet()
                .removeIf(
                        name -> !SharedSettings.canShare(name) && !all.get(name).isPending());
        return own(all);
    }

    /** Whether this instance has changed a file. */
    boolean hasWritten() {
        return written;
    }

    /**
     * Checks a change before it is stored, and returns messages for the session.
     *
     * @throws ConfigException if this server would not work with it
     */
    List<NamedRow> check(Map<String, String> stored, Map<String, String> all)
            throws ConfigException, IOException, InterruptedException {
        final Map<String, String> values = own(all);
        refuse(values.keySet().stream()
                .filter(name -> !SharedSettings.canShare(name))
                .findFirst()
                .map(name -> "\"" + name + "\" cannot be set for the whole cluster"));
        final List<String> changed = Configuration.differences(own(stored), values);
        final List<NamedRow> messages = new ArrayList<>();
        if (changed.contains(SharedSettings.HBA)) {
            messages.addAll(checkAccess(values.getOrDefault(SharedSettings.HBA, "")));
        }
        refuse(files.rules()
                .lostMapping(
                        ManagedFiles.text(files.hba()),
                        ManagedFiles.text(files.ident()),
                        values.getOrDefault(SharedSettings.IDENT, "")));
        final Map<String, ServerSetting> next = tryChange(own(stored), values, changed);
        if (changed.contains(SharedSettings.TLS)) {
            checkTls(settings.withTls(next.get(SharedSettings.TLS).value()));
        }
        if (changed.contains(TRANSACTION_TIMEOUT)
                && next.getOrDefault(TRANSACTION_TIMEOUT, ServerSetting.MISSING)
                        .value()
                        .matches("[1-9]\\d?(ms)?")) {
            throw new ConfigException(
                    "a transaction_timeout below 100 ms can end all logins, also those of members and superusers;"
                            + " set it with ALTER ROLE or ALTER DATABASE",
                    "");
        }
        for (String name : changed) {
            if (!values.containsKey(name) || SharedSettings.isFile(name)) {
                continue;
            }
            if (!next.containsKey(name)) {
                throw new ConfigException("\"" + name + "\" is an old name of another parameter", "");
            }
            if (next.get(name).effect() == ServerSetting.Effect.UNDEFINED) {
                messages.add(warning(
                        "no preloaded library defines \"" + name + "\"",
                        "Its value was not checked. If the name is misspelled, use pgraft_config_reset()."));
            }
        }
        return messages;
    }

    /**
     * An earlier setting with which this server does not start must not prevent that a client is locked out, for
     * example.
     */
    private Map<String, ServerSetting> tryChange(
            Map<String, String> stored, Map<String, String> values, List<String> changed)
            throws ConfigException, IOException, InterruptedException {
        final TrialStart trial = new TrialStart(settings, files);
        final long version = settings.configVersion() + 1;
        try {
            return trial.run(files.drafts(version, values));
        } catch (ConfigException e) {
            final Map<String, String> safe = withProvenStart(values);
            if (safe.equals(values)
                    || changed.stream()
                            .anyMatch(name -> server.getOrDefault(name, ServerSetting.MISSING)
                                    .needsStart())) {
                throw e;
            }
            try {
                trial.run(files.drafts(version, stored));
            } catch (ConfigException before) {
                return trial.run(files.drafts(version, safe));
            }
            throw e;
        }
    }

    private List<NamedRow> checkAccess(String shared) throws ConfigException, IOException {
        final List<String> file = ManagedFiles.text(files.hba());
        refuse(files.rules().dependence(file, shared));
        final List<NamedRow> messages = new ArrayList<>();
        final String lines = files.rules().preceding(file, shared).stream()
                .map(String::valueOf)
                .collect(Collectors.joining(", "));
        if (!lines.isEmpty()) {
            messages.add(warning(
                    "lines for all roles in pg_hba.conf (" + lines + ") take precedence",
                    "Lines that can admit the members or the local superuser stay first. Restrict them"
                            + " to these roles."));
        }
        if (files.rules().overridesRejection(file, shared)) {
            messages.add(warning(
                    "these rules take precedence over lines with \"reject\" in pg_hba.conf",
                    "If you need those lines, add them to the rules of the cluster."));
        }
        return messages;
    }

    private static NamedRow warning(String text, String hint) {
        return new NamedRow().value("warning", text).value("hint", hint);
    }

    private static void refuse(Optional<String> reason) throws ConfigException {
        if (reason.isPresent()) {
            throw new ConfigException(reason.get(), "");
        }
    }

    /** Members reach each other only if they are at most one step apart. */
    private void checkTls(Settings next) throws ConfigException {
        if (Math.abs(next.tls().mode().ordinal() - settings.tls().mode().ordinal()) > 1) {
            throw new ConfigException(
                    "pgraft.tls_enabled can change only by one step with each restart: off, accept, prefer, on", "");
        }
        Credentials.load(next.tls(), next.advertisedHost());
    }

    /**
     * Writes a configuration to the files. If the server does not start with it, only the part that needs no restart is
     * written.
     *
     * @param verify whether to run a trial even if the files do not change
     * @return why the server does not start with it; empty if it does
     */
    String install(Configuration wanted, boolean verify) throws IOException, InterruptedException {
        final Map<String, String> values = own(wanted.values());
        final Map<String, String> safe = withProvenStart(values);
        final String earlier = fallback.failure(wanted.version());
        final String error = earlier.isEmpty() ? write(wanted.version(), values, safe, verify) : earlier;
        if (!error.isEmpty() && !write(wanted.version(), safe, safe, false).isEmpty()) {
            // A client that was locked out must not stay admitted because of another setting.
            final Map<String, String> access = ManagedFiles.values(files.cluster());
            values.keySet().stream().filter(SharedSettings::isFile).forEach(name -> access.put(name, values.get(name)));
            write(wanted.version(), access, withProvenStart(access), false);
        }
        return error;
    }

    /** Replaces the settings that need a restart by the values with which the server has started. */
    private Map<String, String> withProvenStart(Map<String, String> values) throws IOException {
        final Map<String, String> proven =
                ManagedFiles.values(Files.exists(fallback.settings()) ? fallback.settings() : files.cluster());
        final Map<String, String> safe = new TreeMap<>(values);
        server.forEach((name, setting) -> {
            if (setting.needsStart()) {
                safe.compute(name, (same, value) -> proven.get(name));
            }
        });
        return safe;
    }

    private String write(long version, Map<String, String> values, Map<String, String> safe, boolean verify)
            throws IOException, InterruptedException {
        final Map<Path, List<String>> drafts = version == 0 ? Map.of() : files.drafts(version, values);
        try {
            if (verify || !drafts.isEmpty()) {
                new TrialStart(settings, files).run(drafts);
            }
        } catch (ConfigException e) {
            return e.getMessage();
        }
        if (drafts.isEmpty()) {
            return "";
        }
        if (!drafts.equals(files.drafts(version, values))) {
            // The operator has edited a file during the trial.
            return write(version, values, safe, verify);
        }
        if (!safe.equals(values)) {
            fallback.keep(ManagedFiles.render(version, safe));
        }
        written = true;
        for (Map.Entry<Path, List<String>> draft : drafts.entrySet()) {
            ManagedFiles.write(draft.getKey(), draft.getValue());
            if (!drafts.containsKey(files.cluster())) {
                LOG.warn(
                        "restored the lines of the cluster in \"{}\"; use pgraft config to change them, and"
                                + " make other programs keep them",
                        draft.getKey());
            }
        }
        if (safe.equals(values)) {
            fallback.discard();
        }
        return "";
    }
}
