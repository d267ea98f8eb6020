package org.pgraft.database.upgrade;

import static org.pgraft.database.upgrade.TemporaryServer.literal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.Release;
import org.pgraft.shared.postgres.Requirements;

/**
 * Finds what the databases need, and the new release on this machine lacks. Only one member runs pg_upgrade. So each
 * one starts an empty server of the new release, and tries the libraries and extensions there.
 */
final class InstallationChecks {
    /** The options of the build on which the format of tables depends. */
    private static final List<String> FORMAT = List.of(
            "Maximum data alignment",
            "Database block size",
            "Blocks per segment of large relation",
            "WAL block size",
            "Maximum length of identifiers",
            "Maximum columns in an index");

    /**
     * Each row has the kind of a need, and its name. The libraries are those with functions. For the others, the remedy
     * depends on who uses them.
     */
    private static final String NEEDS =
            """
        SELECT lower(kind), name FROM (%s) required WHERE kind IN ('LIBRARY', 'TEXT_SEARCH_FILE') AND test <> ''
        UNION SELECT 'extension', concat_ws('|', extname, extversion, %s) FROM pg_extension
        UNION SELECT 'icu', '' FROM pg_database WHERE datlocprovider = 'i'
        UNION SELECT 'icu', '' FROM pg_collation
              WHERE collprovider = 'i'
                AND oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass)
        """.formatted(Requirements.ofDatabase(Preloads.NONE), ExtensionUpdates.MAY_UPDATE);

    /** The setting, a library, and for whom it is set. A login fails if it cannot load the library. */
    private static final String AT_LOGIN = """
        SELECT split_part(setting, '=', 1), btrim(library, ' "'), regexp_replace(min(owner), '[[:cntrl:]]', '?', 'g')
        FROM (SELECT unnest(setconfig),
                     concat_ws(' in ', coalesce('role ' || nullif(setrole, 0)::regrole, 'all roles'),
                               (SELECT 'database ' || quote_ident(datname) FROM pg_database WHERE oid = setdatabase))
              FROM pg_db_role_setting
              UNION SELECT name || '=' || setting, 'this server' FROM pg_file_settings WHERE applied
             ) settings(setting, owner),
             string_to_table(substring(setting, '^(?:session|local)_preload_libraries=(.*)'), ',') library
        WHERE btrim(library, ' "') ~ '^[^|[:cntrl:]]{1,255}$'
        GROUP BY 1, 2
        """;

    /** The default version if it is another one, and whether there is a way to it. */
    private static final String UPDATE = """
        SELECT default_version,
               EXISTS (SELECT FROM pg_extension_update_paths(name)
                       WHERE source = %2$s AND target = default_version AND path IS NOT NULL)
        FROM pg_available_extensions WHERE name = %1$s AND default_version <> %2$s
        """;

    /** Unlike that of the root collation, this version also changes with the data for languages. */
    private static final String ICU_VERSION = "SELECT pg_collation_actual_version(oid) FROM pg_collation"
            + " WHERE collname = 'zh-x-icu' AND collnamespace = 'pg_catalog'::regnamespace";

    private final Job job;
    private final NewRelease next;
    private final String release;
    private final Path libdir;
    private final Map<String, Set<String>> needs = new TreeMap<>();

    InstallationChecks(Job job, NewRelease next) throws IOException, InterruptedException {
        this.job = job;
        this.next = next;
        release = "PostgreSQL " + next.release().number();
        libdir = next.release().libraries();
    }

    private Set<String> needed(String kind) {
        return needs.computeIfAbsent(kind, any -> new TreeSet<>());
    }

    void run() throws IOException, InterruptedException {
        for (OwnServer database : job.server().databases()) {
            for (String row : database.rows(NEEDS)) {
                final String[] need = row.split("\\|", 2);
                needed(need[0]).add(need[1]);
            }
        }
        checkFormat();
        checkDictionaries();
        final Path data = job.folders().scratch().resolve("trial");
        next.copyEmptyServer(data);
        new NewDefaults(job, next.release()).configure(data);
        TemporaryServer.run(job, next.release(), data, server -> {
            final OwnServer empty = server.asSuperuser(OwnServer.hex("template1"));
            checkIcu(empty);
            checkExtensions(empty);
            checkLibraries(empty);
        });
        DurableFile.delete(data);
    }

    private void checkFormat() throws IOException, InterruptedException {
        final ControlData before = job.running().control(job.settings().pgdata());
        final ControlData after = next.release().control(next.emptyServer());
        for (String field : FORMAT) {
            if (!before.text(field).equals(after.text(field))) {
                job.error(
                        release + " was built with another value of \"" + field + "\"",
                        "Install a build with the value " + before.text(field) + ".");
            }
        }
    }

    /** Each release has its own directory for the files of text search. */
    private void checkDictionaries() throws IOException, InterruptedException {
        final Path target = next.extensions().resolveSibling("tsearch_data");
        for (Path file : DurableFile.list(NewRelease.extensions(job.running()).resolveSibling("tsearch_data"))) {
            final String name = file.getFileName().toString();
            if (needed("text_search_file").contains(name) && Files.notExists(target.resolve(name))) {
                job.error(
                        "text search file \"" + name + "\" is not installed for " + release,
                        "Copy " + file + " to " + target + ".");
            }
        }
    }

    private void checkIcu(OwnServer empty) throws IOException, InterruptedException {
        if (needed("icu").isEmpty()) {
            return;
        }
        final List<String> version = empty.rows(ICU_VERSION);
        if (version.isEmpty()) {
            job.error(release + " was built without ICU, which the databases use", "Install a build with ICU.");
        } else if (!version.equals(job.server().rows(ICU_VERSION))) {
            job.add(
                    CutoverFinding.Level.WARNING,
                    CutoverFinding.Code.OTHER_ICU,
                    "the new release uses another version of ICU, with collation version " + version.get(0),
                    "All members need the same one. After you have rebuilt the indexes, run ALTER DATABASE ... REFRESH"
                            + " COLLATION VERSION.");
        }
    }

    private void checkExtensions(OwnServer empty) throws IOException, InterruptedException {
        final Path controls = next.extensions();
        final List<String> updated = new ArrayList<>();
        final List<String> left = new ArrayList<>();
        for (String row : needed("extension")) {
            final String[] extension = row.split("\\|", -1);
            final String name = extension[0];
            if (Files.notExists(controls.resolve(name + ".control"))
                    && !isInPath("extension_control_path", "extension/" + name + ".control")) {
                job.error(
                        "extension \"" + name + "\" is not installed for " + release,
                        "Install it, or drop it in all databases.");
                continue;
            }
            for (String update : empty.rows(UPDATE.formatted(literal(name), literal(extension[1])))) {
                final String change = name + " from " + extension[1] + " to " + update.split("\\|", -1)[0];
                if (update.endsWith("f")) {
                    job.error(
                            release + " cannot update extension " + change,
                            "Install the same version for both releases, and run ALTER EXTENSION ... UPDATE."
                                    + " Or drop it in all databases.");
                } else if (!name.equals("pgraft")) {
                    (row.endsWith("t") ? updated : left).add(change);
                }
            }
        }
        report("these extensions will be updated: ", updated);
        report("the owners of these extensions must update them afterwards: ", left);
    }

    /** The scripts of the primary will run. */
    private void report(String message, List<String> changes) {
        if (!changes.isEmpty() && job.own().role() == ServerReport.Role.PRIMARY) {
            job.info(message + String.join(", ", changes), "");
        }
    }

    private void checkLibraries(OwnServer empty) throws IOException, InterruptedException {
        for (String name : needed("library")) {
            load(empty, name, "", "drop the functions that use it");
        }
        for (String name : job.server().rows("SELECT DISTINCT plugin" + UpgradeChecks.LOGICAL_SLOTS)) {
            load(empty, name, "", "drop the replication slots that use it");
        }
        final Path plugins = job.running().libraries().resolve("plugins");
        final List<String> permitted = DurableFile.list(plugins).stream()
                .map(file -> file.getFileName().toString())
                .toList();
        for (String row : job.server().rows(AT_LOGIN)) {
            final String[] found = row.split("\\|", 3);
            final boolean local = found[0].startsWith("local");
            final String plugin = Release.libraryFile(found[1]).replaceFirst("^plugins/", "");
            // Any role can set local_preload_libraries. Other names keep it out already, and must not be loaded.
            if (!local || permitted.contains(plugin)) {
                load(
                        empty,
                        local ? "$libdir/plugins/" + plugin : found[1],
                        " in " + found[0] + " of " + found[2],
                        "remove it from this setting");
            }
        }
    }

    private void load(OwnServer empty, String name, String use, String alternative) throws InterruptedException {
        final String library = "library \"" + name + "\"" + use;
        if (Files.notExists(libdir.resolve(Release.libraryFile(name)))
                && !isInPath("dynamic_library_path", Release.libraryFile(name))) {
            job.error(library + " is not installed for " + release, "Install it, or " + alternative + ".");
            return;
        }
        try {
            empty.rows("LOAD " + literal(name));
        } catch (IOException e) {
            job.error(
                    release + " cannot load " + library + ": " + e.getMessage(),
                    "Install it for this release, or " + alternative + ".");
        }
    }

    private boolean isInPath(String setting, String file) {
        return Stream.of(job.value(setting).split(":"))
                .anyMatch(directory -> Files.exists(
                        Path.of(directory.replace("$libdir", libdir.toString())).resolve(file)));
    }
}
