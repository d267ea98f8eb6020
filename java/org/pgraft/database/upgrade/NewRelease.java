package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.database.config.ServerValues;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Origin;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.shared.postgres.Release;

/** The release to which this server changes. */
record NewRelease(Job job, Release release) {
    private static final String EMPTY = "empty";

    /** From this release on, initdb enables data checksums by default. */
    private static final int CHECKSUMS_BY_DEFAULT = 18;

    /** What pg_upgrade requires to be the same. */
    private static final String INITDB_OPTIONS = """
         SELECT unnest(ARRAY['--username=' || pg_get_userbyid(10), '--encoding=' || pg_encoding_to_char(encoding),
                             '--lc-collate=' || datcollate, '--lc-ctype=' || datctype])
         FROM pg_database WHERE datname = 'template0'
         """;

    static NewRelease ordered(Job job) {
        return new NewRelease(
                job,
                job.running()
                        .other(
                                Integer.parseInt(job.cutover().option("release")),
                                job.cutover().option("programs")));
    }

    static NewRelease committed(Job job) {
        final Origin origin = job.state().origin();
        return new NewRelease(job, job.running().other(origin.data().release(), origin.programs()));
    }

    Launcher launcher() {
        return new Launcher(job, release);
    }

    Path extensions() throws IOException, InterruptedException {
        return extensions(release);
    }

    static Path extensions(Release of) throws IOException, InterruptedException {
        return Path.of(of.run("pg_config", "--sharedir").get(0), "extension");
    }

    /** For a server that was not checked before the commit, or long ago. */
    void adopt() throws IOException, InterruptedException {
        requireInstalled();
        requireStart();
        launcher().install();
    }

    void requireInstalled() throws IOException, InterruptedException {
        final String name = "PostgreSQL " + release.number();
        if (!Stream.of("postgres", "pg_upgrade", "pg_dump", "pg_config", "pg_checksums")
                        .map(release::program)
                        .allMatch(Files::isExecutable)
                || !release.run("postgres", "--version").get(0).matches(".*\\) " + release.number() + "\\D.*")) {
            throw new Refusal(name + " is not installed in " + release.programs(), "Install it, and pgraft for it.");
        }
        if (Files.notExists(release.libraries().resolve("pgraft/pgraft.jar"))) {
            throw new Refusal("pgraft is not installed for " + name, "Install it.");
        }
        if (!pgraftVersion(release).equals(pgraftVersion(job.running()))) {
            throw new Refusal(
                    name + " has another version of pgraft",
                    "Install the same version for both releases, and run pgraft restart --pending.");
        }
    }

    private static List<String> pgraftVersion(Release of) throws IOException, InterruptedException {
        return Files.readAllLines(extensions(of).resolve("pgraft.control")).stream()
                .filter(line -> line.startsWith("default_version"))
                .toList();
    }

    /** Both releases use the same configuration files. */
    void requireStart() throws IOException, InterruptedException {
        final Path data = job.folders().scratch();
        Files.createSymbolicLink(data.resolve("PG_VERSION"), emptyServer().resolve("PG_VERSION"));
        Files.createSymbolicLink(data.resolve("global"), emptyServer().resolve("global"));
        for (Path file : DurableFile.list(job.settings().pgdata())) {
            if (Files.notExists(data.resolve(file.getFileName()))) {
                Files.createSymbolicLink(data.resolve(file.getFileName()), file);
            }
        }
        try {
            final String jvm = ServerValues.withRelease(job.settings(), release.program("postgres"), data)
                    .get("pgraft.libjvm");
            if (Files.notExists(Path.of(jvm))) {
                throw new Refusal(
                        "pgraft for PostgreSQL " + release.number() + " needs " + jvm,
                        "Install Java, or set pgraft.libjvm.");
            }
        } catch (ConfigException e) {
            throw new Refusal(
                    "PostgreSQL " + release.number() + " does not start with the configuration: " + e.getMessage(),
                    "Install missing libraries. Remove settings that this release lacks from their files, or"
                            + " with pgraft config reset.");
        } finally {
            DurableFile.delete(data);
        }
        launcher().check();
    }

    /** Returns a data directory without data. It is created before the pause, and survives a power failure. */
    Path emptyServer() throws IOException, InterruptedException {
        final Path data = job.folders().path(EMPTY).resolve("data");
        if (Files.notExists(data)) {
            final Path draft = job.folders().create(EMPTY).resolve("draft");
            initdb(draft);
            job.folders().sync(EMPTY);
            DurableFile.rename(draft, data, DirectorySync.FSYNC);
        }
        return data;
    }

    void copyEmptyServer(Path target) throws IOException, InterruptedException {
        Program.of("cp", "-rp", emptyServer(), target).runOrFail();
    }

    /**
     * Data checksums are a property of each server, but the new catalog and its control file have that of the source.
     *
     * @param catalog a data directory that has no links to the real tables yet
     */
    void keepChecksums(Path catalog) throws IOException, InterruptedException {
        final boolean own = job.running().control(job.settings().pgdata()).hasChecksums();
        if (release.control(catalog).hasChecksums() != own) {
            release.run("pg_checksums", "--no-sync", own ? "--enable" : "--disable", catalog);
        }
    }

    void initdb(Path data, String... more) throws IOException, InterruptedException {
        final ControlData control = job.running().control(job.settings().pgdata());
        final List<String> options = new ArrayList<>(List.of(
                "--pgdata=" + data, "--auth=trust", "--no-sync", "--wal-segsize=" + (control.segmentBytes() >> 20)));
        if (control.hasChecksums()) {
            options.add("--data-checksums");
        } else if (release.number() >= CHECKSUMS_BY_DEFAULT) {
            options.add("--no-data-checksums");
        }
        options.addAll(List.of(more));
        try {
            options.addAll(job.server().rows(INITDB_OPTIONS));
        } catch (Refusal e) {
            // Only pg_upgrade needs these options. A witness or a server with broken files need not admit anybody.
            if (job.cutover().kind() == Cutover.Kind.UPGRADE
                    && job.cutover().phase().isOpen()
                    && !job.own().member().isWitness()) {
                throw e;
            }
            options.addAll(List.of("--username=postgres", "--encoding=UTF8"));
        }
        release.run("initdb", options.toArray());
    }
}
