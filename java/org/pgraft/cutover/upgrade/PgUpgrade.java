package org.pgraft.cutover.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.cutover.work.Job;
import org.pgraft.cutover.work.Refusal;
import org.pgraft.cutover.work.Release;
import org.pgraft.disk.DurableFile;
import org.pgraft.failover.offline.Program;

/** Runs {@code pg_upgrade --link} on two temporary data directories. */
record PgUpgrade(Job job, Release next, Path oldData, Path newData) {
    /** The settings of the server on which the dump, the restore or the control file depend. */
    private static final Pattern INHERITED = Pattern.compile("(?x)" + """
         max_(connections | locks_per_transaction | prepared_transactions | replication_slots | wal_senders
              | stack_depth | active_replication_origins)
         | (?!pgraft\\.)\\w+\\.\\w+
            | wal_level | dynamic_library_path | extension_control_path | dynamic_shared_memory_type
         """);

    /** The servers have no clients, archive nothing, and run no jobs of extensions. */
    private static final String PRIVATE = """
         listen_addresses = ''
         max_worker_processes = 0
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

    /** The owner of a database can set other defaults. With SQL_ASCII, names and comments are not converted. */
    private static final String SESSIONS =
            "PGOPTIONS=-c role=none -c local_preload_libraries= -c idle_session_timeout=0 -c"
                    + " statement_timeout=0 -c exit_on_error=off -c standard_conforming_strings=on"
                    + " -c lock_timeout=0 -c idle_in_transaction_session_timeout=0"
                    + " -c array_nulls=on -c client_min_messages=error -c client_encoding=SQL_ASCII";

    /** This release has added {@code transaction_timeout}, and triggers for logins, which would read the stand-ins. */
    private static final int LOGIN_TRIGGERS = 17;

    /**
     * pg_upgrade starts and stops a server four times, and pg_ctl looks for the result only every 100 ms. That would be
     * half of the time for a small catalog. So this script ends pg_ctl as soon as it would succeed.
     */
    private static final String PG_CTL = """
        #!/usr/bin/env bash
        for word; do [ "$previous" != -D ] || lock=$word/postmaster.pid; previous=$word; done
        "$0.real" "$@" &
        while [ -n "$lock" ] && kill -0 $! 2>/dev/null; do
            case $word in
                start) { mapfile -t lines <"$lock"; } 2>/dev/null && [[ ${lines[7]} == ready* ]] ;;
                *) [ ! -e "$lock" ] ;;
            esac && { kill $!; wait; exit 0; }
            sleep 0.004
        done
        wait $!
        """;

    /** pg_upgrade analyzes the catalog of the empty server, which initdb has just done. It must still freeze it. */
    private static final String VACUUMDB = """
        #!/bin/sh
        for word; do [ "$word" != --analyze ] || exit 0; done
        exec "$0.real" "$@"
        """;

    private static final Map<String, String> SCRIPTS = Map.of("pg_ctl", PG_CTL, "vacuumdb", VACUUMDB);

    private static final int SEGMENTS_MAX = 8;
    private static final int JOBS_MAX = 8;

    /** Writes the configuration of a temporary server. */
    static void configure(Job job, Path data, long segmentBytes) throws IOException {
        final Map<String, String> values = new TreeMap<>(job.values());
        values.keySet().removeIf(name -> !INHERITED.matcher(name).matches());
        values.put(
                "shared_preload_libraries",
                Stream.of(job.value("shared_preload_libraries").split(","))
                        .filter(library -> !library.strip().matches("\"?(.*/)?pgraft(\\.so)?\"?"))
                        .collect(Collectors.joining(",")));
        final StringBuilder text = new StringBuilder(PRIVATE.formatted(SEGMENTS_MAX * (segmentBytes >> 20)));
        values.forEach((name, value) -> text.append(name + " = '" + value.replaceAll("['\\\\]", "$0$0") + "'\n"));
        Files.writeString(data.resolve("postgresql.conf"), text);
        Files.writeString(data.resolve("pg_hba.conf"), "local all all trust\n");
        Files.writeString(data.resolve("pg_ident.conf"), "");
    }

    void run() throws IOException, InterruptedException {
        Files.copy(
                oldData.resolve("postgresql.conf"),
                newData.resolve("postgresql.conf"),
                StandardCopyOption.REPLACE_EXISTING);
        // The path of a socket must be short. Only this user can enter the directory.
        final Path sockets = Files.createTempDirectory(
                Files.isWritable(Path.of("/tmp"))
                        ? Path.of("/tmp")
                        : job.settings().dataDir(),
                "pgraft");
        final List<String> command = Release.in(newData.getParent());
        command.addAll(List.of(
                SESSIONS
                        + (job.running().number() >= LOGIN_TRIGGERS
                                ? " -c transaction_timeout=0 -c event_triggers=off"
                                : ""),
                next.program("pg_upgrade").toString(),
                "--link",
                "--no-sync",
                "--jobs=" + Math.max(2, Math.min(JOBS_MAX, Runtime.getRuntime().availableProcessors())),
                "--old-bindir=" + programs(job.running()),
                "--new-bindir=" + programs(next),
                "--old-datadir=" + oldData,
                "--new-datadir=" + newData,
                "--socketdir=" + sockets,
                "--username=" + job.server().rows("SELECT pg_get_userbyid(10)").get(0)));
        final List<String> output = new ArrayList<>();
        try {
            if (Program.run(command, output::add) != 0) {
                throw failure(output);
            }
        } finally {
            DurableFile.delete(sockets);
        }
    }

    /** Returns a directory with links to the programs of a release, and with the {@link #SCRIPTS}. */
    private Path programs(Release release) throws IOException {
        final Path directory = job.folders().scratch();
        for (Path program : DurableFile.list(release.programs())) {
            final String name = program.getFileName().toString();
            Files.createSymbolicLink(directory.resolve(SCRIPTS.containsKey(name) ? name + ".real" : name), program);
            if (SCRIPTS.containsKey(name)) {
                Files.setPosixFilePermissions(
                        Files.writeString(directory.resolve(name), SCRIPTS.get(name)),
                        PosixFilePermissions.fromString("rwx------"));
            }
        }
        // The file system can forbid programs.
        return Files.isExecutable(directory.resolve("pg_ctl")) ? directory : release.programs();
    }

    /** The output only names the files that have the reason. They are copied, because the folder is deleted. */
    private Refusal failure(List<String> output) throws IOException {
        final Path logs = job.settings().dataDir().resolve("pg_upgrade");
        final Set<String> reasons = new LinkedHashSet<>();
        DurableFile.delete(logs);
        Files.write(Files.createDirectory(logs).resolve("output"), output);
        try (Stream<Path> files =
                Files.find(newData, 4, (file, attributes) -> file.toString().matches(".*\\.(log|txt)"))) {
            for (Path file : files.sorted().toList()) {
                Files.copy(file, logs.resolve(file.getFileName()));
                final String wanted = file.toString().endsWith(".txt") ? "." : "(error:|FATAL:|from TOC entry)";
                // A line can be too long for the heap.
                Program.run(List.of("grep", "-aoEm5", wanted + ".{0,200}", file.toString()), reasons::add);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        final String last = String.join("\n", output)
                .replaceFirst("(?s).* ok\n", "")
                .replaceFirst("(?s)SQL command failed\n.*?\n(?=ERROR:)", "")
                .replaceFirst("(?s)(\\*failure\\*|A list of|Failure, exiting).*", "");
        return new Refusal(
                "pg_upgrade has failed: " + last.replaceFirst(" +fatal", ".") + " " + String.join("; ", reasons),
                "Its logs are in " + logs + ".");
    }
}
