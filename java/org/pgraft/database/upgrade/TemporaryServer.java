package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.shared.postgres.Release;
import org.pgraft.shared.postgres.SessionSettings;

/**
 * A server in a folder of the upgrade, on which a check tries something. Only the user of the real server can connect.
 * Names of roles and databases are in hexadecimal, as in {@link OwnServer}.
 */
record TemporaryServer(Job job, Release release, Path sockets) {
    /** What to do while the server runs. */
    interface Trial {
        void run(TemporaryServer server) throws IOException, InterruptedException;
    }

    private static final long LIMIT_MILLIS = 60_000;

    /** The settings of the server on which the dump, the restore or the control file depend. */
    private static final Pattern INHERITED = Pattern.compile("(?x)" + """
         max_(connections | locks_per_transaction | prepared_transactions | replication_slots | wal_senders
              | stack_depth | active_replication_origins)
         | (?!pgraft\\.)\\w+\\.\\w+
            | wal_level | dynamic_library_path | extension_control_path | dynamic_shared_memory_type
         | output_plugin_libraries
         """);

    /** The servers have no clients, archive nothing, and run no jobs of extensions. */
    private static final String PRIVATE = """
         listen_addresses = ''
         max_worker_processes = 0
         autovacuum = off
         shared_buffers = 64MB
         huge_pages = off
         fsync = off
         wal_init_zero = off
         wal_log_hints = on
         max_wal_size = %dMB
         min_wal_size = %<dMB
         jit = off
         log_line_prefix = ''
         """;

    private static final int SEGMENTS_MAX = 8;

    /** Writes the configuration, given the settings that the real server has or will have. */
    static void configure(Map<String, String> settings, Path data, long segmentBytes) throws IOException {
        final Map<String, String> values = new TreeMap<>(settings);
        values.keySet().removeIf(name -> !INHERITED.matcher(name).matches());
        values.put(
                "shared_preload_libraries",
                Stream.of(settings.get("shared_preload_libraries").split(","))
                        .filter(library -> !library.strip().matches("\"?(.*/)?pgraft(\\.so)?\"?"))
                        .collect(Collectors.joining(",")));
        Files.writeString(
                data.resolve("postgresql.conf"),
                PRIVATE.formatted(SEGMENTS_MAX * (segmentBytes >> 20)) + ConfFile.lines(values));
        Files.writeString(data.resolve("pg_hba.conf"), "local all all trust\n");
        Files.writeString(data.resolve("pg_ident.conf"), "");
    }

    /** The options for the sessions of a superuser, which both releases accept. */
    static String sessionOptions(Job job) {
        return SessionSettings.superuserOptions(job.running().number());
    }

    /** The path of a socket must be short. Only this user can enter the directory. */
    static Path createSocketDirectory(Job job) throws IOException {
        return Files.createTempDirectory(
                Files.isWritable(Path.of("/tmp"))
                        ? Path.of("/tmp")
                        : job.settings().dataDir(),
                "pgraft");
    }

    /** Starts a configured server, and shuts it down. After a failure, the deletion of its folder stops it. */
    static void run(Job job, Release release, Path data, Trial trial) throws IOException, InterruptedException {
        final Path sockets = createSocketDirectory(job);
        final Path log = Path.of(data + ".log");
        try {
            try {
                final String directory = sockets.toString().replace("'", "'\\''");
                release.run("pg_ctl", "-D", data, "-l", log, "-o", "-p 5432 -k '" + directory + "'", "start");
            } catch (IOException e) {
                final StringBuilder reason = new StringBuilder();
                Program.of("tail", "-c", "500", log)
                        .run(line -> reason.append(' ').append(line));
                throw new IOException(
                        "a temporary server of PostgreSQL " + release.number() + " has failed:" + reason, e);
            }
            trial.run(new TemporaryServer(job, release, sockets));
            release.run("pg_ctl", "-D", data, "stop");
        } finally {
            DurableFile.delete(sockets);
        }
    }

    /** A login that ignores the defaults of the database. */
    OwnServer asSuperuser(String database) throws IOException, InterruptedException {
        return login(
                job.server()
                        .rows("SELECT encode(namesend(pg_get_userbyid(10)), 'hex')")
                        .get(0),
                database,
                sessionOptions(job));
    }

    /** A login like that of an application. */
    OwnServer as(String role, String database) {
        return login(role, database, "");
    }

    private OwnServer login(String role, String database, String options) {
        final String uri = "postgresql://?port=5432&hostaddr=&host=" + percent(OwnServer.hex(sockets.toString()))
                + "&user=" + percent(role) + "&options=" + percent(OwnServer.hex(options));
        return new OwnServer(release, uri, database, LIMIT_MILLIS);
    }

    private static String percent(String hex) {
        return hex.replaceAll("..", "%$0");
    }

    /** A constant of SQL. */
    static String literal(String text) {
        return "E'" + OwnServer.hex(text).replaceAll("..", "\\\\x$0") + "'";
    }
}
