package org.pgraft.cutover.upgrade;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.cutover.work.Job;
import org.pgraft.cutover.work.Release;
import org.pgraft.disk.DurableFile;
import org.pgraft.failover.offline.Program;

/**
 * The script {@code postgres} in the pgraft directory. It starts the release that the data directory needs, so the
 * server starts after a crash in any step. {@code restart.c} uses it for the change itself.
 */
record Launcher(Job job, Release next) {
    private Path script() {
        return job.settings().dataDir().resolve("postgres");
    }

    /** Fails if the server could not start through the script. Changes nothing that a start uses. */
    void check() throws IOException, InterruptedException {
        final Path draft = script().resolveSibling("tmp/postgres");
        write(draft);
        Program.runOrFail(List.of(draft.toString(), "--version"), line -> {});
    }

    void install() throws IOException {
        write(script());
    }

    private void write(Path file) throws IOException {
        final String text = """
          #!/bin/sh
          # Written by pgraft upgrade. Starts the release of PostgreSQL that the data directory needs.
          read -r release <%s
          [ "$release" != %d ] || exec %s "$@"
          exec %s "$@"
          """.formatted(
                        quote(job.settings().pgdata().resolve("PG_VERSION")),
                        next.number(),
                        quote(next.program("postgres")),
                        quote(job.running().program("postgres")));
        DurableFile.replace(file, text.getBytes(StandardCharsets.UTF_8), "rwx------");
    }

    private static String quote(Path path) {
        return "'" + path.toString().replace("'", "'\\''") + "'";
    }
}
