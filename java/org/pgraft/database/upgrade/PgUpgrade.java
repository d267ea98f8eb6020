package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Release;

/** Runs {@code pg_upgrade --link} on two temporary data directories. */
record PgUpgrade(Job job, Release next, Path oldData, Path newData) {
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

    private static final int JOBS_MAX = 8;

    void run() throws IOException, InterruptedException {
        final Path sockets = TemporaryServer.createSocketDirectory(job);
        final Program upgrade = Release.forOtherServer(Program.of(next.program("pg_upgrade")))
                .in(newData.getParent())
                .with("PGOPTIONS", TemporaryServer.sessionOptions(job));
        upgrade.arguments(List.of(
                "--link",
                "--no-sync",
                "--jobs=" + Math.clamp(Runtime.getRuntime().availableProcessors(), 2, JOBS_MAX),
                "--old-bindir=" + programs(job.running()),
                "--new-bindir=" + programs(next),
                "--old-datadir=" + oldData,
                "--new-datadir=" + newData,
                "--socketdir=" + sockets,
                "--username=" + job.server().rows("SELECT pg_get_userbyid(10)").get(0)));
        final List<String> output = new ArrayList<>();
        try {
            if (upgrade.run(output::add) != 0) {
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
                Program.of("grep", "-aoEm5", wanted + ".{0,200}", file).run(reasons::add);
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
