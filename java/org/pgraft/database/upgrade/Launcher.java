package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Release;

/**
 * The script {@code postgres} in the pgraft directory. It starts the release that the data directory needs, so the
 * server starts after a crash in any step. {@code restart.c} uses it for the change itself.
 */
record Launcher(Job job, Release next) {
    /** The entrypoint of the container image sets this variable. */
    private static final String CHOOSES_RELEASE = "PGRAFT_START_CHOOSES_RELEASE";

    private static final Pattern UNIT = Pattern.compile("(?m)/system\\.slice/(?:.*/)?([^/\\n]+\\.service)$");

    /** A program of one release, in the output of {@code systemctl show}. */
    private static final Pattern PROGRAM = Pattern.compile("(?m)^ExecStart=.*?(/\\S*/(postgres|postmaster|pg_ctl)) ");

    private Path script() {
        return job.settings().dataDir().resolve("postgres");
    }

    /** Fails if the server could not start through the script. Changes nothing that a start uses. */
    void check() throws IOException, InterruptedException {
        tryOut(script().resolveSibling("tmp/postgres"));
        if (next.equals(job.running()) || System.getenv(CHOOSES_RELEASE) != null) {
            return;
        }
        final boolean serviceUsesScript = checkService();
        final Optional<DebianStart> debian = DebianStart.of(job.settings());
        if (debian.isPresent()) {
            debian.get().check();
            tryOut(Path.of(debian.get().cluster().launcher() + ".trial"));
        } else if (!serviceUsesScript) {
            job.info(
                    "it is unknown what starts this server",
                    "After the upgrade, start it with the programs in " + next.programs()
                            + ". During the upgrade, use pg_ctl -p " + script() + ".");
        }
    }

    /** Returns whether a service of systemd starts the script. Fails if one starts a particular release. */
    private boolean checkService() throws IOException, InterruptedException {
        final Matcher group = UNIT.matcher(
                Files.isDirectory(Path.of("/run/systemd/system"))
                        ? Files.readString(Path.of("/proc/self/cgroup"))
                        : "");
        if (!group.find()) {
            return false;
        }
        final String unit = group.group(1);
        final StringBuilder commands = new StringBuilder();
        Program.of("systemctl", "show", "--property=ExecStart,ExecStartPre", "--", unit)
                .without("NOTIFY_SOCKET"::equals)
                .run(line -> commands.append(line).append('\n'));
        final boolean usesScript = commands.indexOf(script() + " ") >= 0;
        final Matcher program = PROGRAM.matcher(commands);
        final List<String> remedies = new ArrayList<>();
        if (!usesScript && program.find()) {
            remedies.add(
                    program.group(2).equals("pg_ctl")
                            ? "In ExecStart, add the option -p " + script() + "."
                            : "In ExecStart, replace " + program.group(1) + " with " + script() + ".");
        }
        // In the RPM packages, this program refuses the data of another release.
        if (commands.indexOf("check-db-dir") >= 0) {
            remedies.add("Remove the line ExecStartPre with check-db-dir.");
        }
        if (remedies.isEmpty()) {
            return usesScript;
        }
        if (!usesScript) {
            write(script());
        }
        throw new Refusal(
                "the service " + unit + " could not start PostgreSQL " + next.number(),
                "Run systemctl edit --full " + unit + " as root. " + String.join(" ", remedies)
                        + " No restart is needed.");
    }

    void install() throws IOException {
        write(script());
        final Optional<DebianStart> debian = DebianStart.of(job.settings());
        if (debian.isPresent()) {
            write(debian.get().cluster().launcher());
            debian.get().useLauncher();
        }
    }

    /** A file system can forbid programs. */
    private void tryOut(Path draft) throws IOException, InterruptedException {
        write(draft);
        try {
            Program.of(draft, "--version").runOrFail();
        } finally {
            Files.delete(draft);
        }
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
        DurableFile.replace(file, text, "rwx------");
    }

    private static String quote(Path path) {
        return "'" + path.toString().replace("'", "'\\''") + "'";
    }
}
