package org.pgraft.database.config;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.Program;

/**
 * Lets PostgreSQL try to start with other configuration files; see {@code packaging/installed/trial_start}.
 *
 * <p>Blocks for up to 30 seconds. Only one trial may run at a time.
 */
record TrialStart(Settings settings, ManagedFiles files) {
    /** Base backups skip names with this prefix. */
    private static final String DRAFT = "pgsql_tmp_";

    /** The limit of a container, with both versions of control groups. */
    private static final List<Path> MEMORY_LIMITS =
            List.of(Path.of("/sys/fs/cgroup/memory.max"), Path.of("/sys/fs/cgroup/memory/memory.limit_in_bytes"));

    /**
     * Returns the settings that the server would have.
     *
     * @throws ConfigException if it would not start
     * @throws IOException if that could not be found out, or the files could not be replaced
     */
    Map<String, ServerSetting> run(Map<Path, List<String>> changed)
            throws ConfigException, IOException, InterruptedException {
        final Map<Path, List<String>> drafts = new HashMap<>(changed);
        for (Path file : changed.keySet()) {
            ManagedFiles.requireWritable(file);
        }
        if (changed.containsKey(files.cluster()) || changed.containsKey(files.main())) {
            drafts.put(
                    files.main(),
                    files.copyIncluding(
                            changed.containsKey(files.cluster()) ? draft(files.cluster()) : files.cluster()));
        }
        final Program trial = Program.of(settings.trialCommand());
        Map.of("config_file", files.main(), "hba_file", files.hba(), "ident_file", files.ident())
                .forEach((name, file) -> {
                    if (drafts.containsKey(file)) {
                        trial.arguments(List.of("-c", name + "=" + draft(file)));
                    }
                });
        try {
            for (Map.Entry<Path, List<String>> file : drafts.entrySet()) {
                Files.write(draft(file.getKey()), file.getValue(), StandardCharsets.ISO_8859_1);
            }
            return execute(trial);
        } finally {
            for (Path file : drafts.keySet()) {
                Files.deleteIfExists(draft(file));
            }
        }
    }

    /** Access rules can name files in their directory. That of {@code postgresql.conf} can be read-only. */
    private Path draft(Path file) {
        return (file.equals(files.main()) ? files.cluster() : file).resolveSibling(DRAFT + file.getFileName());
    }

    /** Runs a prepared trial. Its result and its exceptions are those of {@link #run}. */
    static Map<String, ServerSetting> execute(Program trial) throws ConfigException, IOException, InterruptedException {
        final Path result = Files.createTempFile("trial", "");
        final Map<String, ServerSetting> found;
        try {
            final Optional<String> error = error(trial.with("PGRAFT_TRIAL_RESULT", result.toString()));
            if (error.isPresent()) {
                throw new ConfigException(error.get(), "");
            }
            found = ServerSetting.parse(
                    Settings.fields(new String(Files.readAllBytes(result), StandardCharsets.UTF_8)));
        } finally {
            Files.deleteIfExists(result);
        }
        if (found.isEmpty()) {
            throw new ConfigException("pgraft would be missing in shared_preload_libraries", "");
        }
        checkContainer(found.get("shared_memory_size").value());
        return found;
    }

    /**
     * Returns why the server would not start.
     *
     * @throws IOException if there was no trial
     */
    static Optional<String> error(Program trial) throws IOException, InterruptedException {
        // Relative paths on the command line start where the server was started.
        final Path directory = Optional.ofNullable(System.getenv("PWD"))
                .map(Path::of)
                .filter(Files::isExecutable)
                .orElse(Path.of("/"));
        // The script has its own time limit, and must remove its directory.
        final Program.Captured captured = trial.in(directory)
                .withInheritedLocale()
                .withDefaultSignals()
                .inOwnSession()
                .capture();
        final String output = captured.output();
        if (!output.startsWith("+") && !output.startsWith("-")) {
            throw new IOException("could not run a trial start: " + (output + " " + captured.errors()).strip());
        }
        return output.startsWith("-") ? Optional.of(reason(output.substring(1))) : Optional.empty();
    }

    /** Removes from the log of a trial what does not help. */
    private static String reason(String log) {
        final String reason = log.replace(DRAFT, "")
                .replaceAll(
                        "FATAL: +configuration file \"[^\"]*\" contains errors|LOG: +database system is shut down", "")
                .replaceAll(" could not load \"[^\"]*\"$", "")
                .replaceAll(" in file \"[^\"]*cluster.conf\" line \\d+", "")
                .strip()
                .replaceFirst("^[A-Z]+: +", "")
                .replaceAll("\\.? +(LOG|WARNING|FATAL|CONTEXT):  ", "; ")
                .replaceAll("\\.? +(DETAIL|HINT):  ", ". ");
        return reason.isEmpty() ? "PostgreSQL has crashed" : reason;
    }

    /** The trial only knows the memory of the machine. */
    private static void checkContainer(String size) throws ConfigException, IOException {
        final long megabytes =
                Long.parseLong(size.replaceAll("\\D", "")) << (size.endsWith("TB") ? 20 : size.endsWith("GB") ? 10 : 0);
        for (Path file : MEMORY_LIMITS) {
            final String limit = Files.isReadable(file) ? Files.readString(file).strip() : "";
            if (limit.matches("\\d{1,18}") && megabytes > Long.parseLong(limit) >> 20) {
                throw new ConfigException(
                        "shared_buffers and other settings need " + megabytes
                                + " MB, which is more than the memory of this container",
                        "");
            }
        }
    }
}
