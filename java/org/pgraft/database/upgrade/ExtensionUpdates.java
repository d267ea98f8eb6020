package org.pgraft.database.upgrade;

import java.io.IOException;
import java.util.List;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.shared.os.Program;

/** Updates the extensions to their versions in the new release: first in the rehearsal, and then on the new primary. */
record ExtensionUpdates(Job job) {
    /**
     * If an extension needs no superuser, its owner can change its tables. An update could fire the owner's triggers.
     */
    static final String MAY_UPDATE = """
        (SELECT rolsuper FROM pg_roles r WHERE r.oid = extowner)
        OR (SELECT bool_and(superuser) IS TRUE FROM pg_available_extension_versions v WHERE v.name = extname)
        """;

    /** pg_upgrade has created each extension after those that it requires. pgraft confirm-version updates pgraft. */
    private static final String OUTDATED = """
        SELECT quote_ident(name)
        FROM pg_available_extensions JOIN pg_extension ON extname = name
        WHERE installed_version <> default_version AND name <> 'pgraft' AND (%s) = %b
        ORDER BY pg_extension.oid
        """;

    private static List<String> outdated(OwnServer database, boolean mayUpdate)
            throws IOException, InterruptedException {
        return database.rows(OUTDATED.formatted(MAY_UPDATE, mayUpdate));
    }

    private static String statement(String extension) {
        return "ALTER EXTENSION " + extension + " UPDATE";
    }

    /** Runs the scripts on the result of pg_upgrade. */
    void rehearse(TemporaryServer converted) throws IOException, InterruptedException {
        for (OwnServer database :
                converted.asSuperuser(OwnServer.hex("template1")).databases()) {
            for (String extension : outdated(database, true)) {
                rehearse(database, extension);
            }
        }
    }

    private void rehearse(OwnServer database, String extension) throws InterruptedException {
        try {
            database.rows(
                    "\\set VERBOSITY default",
                    "\\set SHOW_CONTEXT never",
                    "SET lc_messages = 'C'",
                    statement(extension));
        } catch (IOException e) {
            final String update = "the update of extension " + extension + " in " + database.name();
            final String reason = e.getMessage().replaceAll("\nHINT: .*", "");
            if (e instanceof Program.TimeLimitException || findsCorruption(database, extension)) {
                job.warning(
                        "could not rehearse " + update + " on a copy without the rows of your tables: " + reason,
                        "Test it with the new release.");
            } else {
                job.error(
                        update + " would fail: " + reason,
                        "Remove the cause, such as a view that depends on the extension. Or drop the extension, and"
                                + " create it again after the upgrade.");
            }
        }
    }

    /**
     * The stand-ins of a {@link Skeleton} look corrupted. A complete message can contain any text of users, so this
     * repeats the update to get only its SQLSTATE.
     */
    private static boolean findsCorruption(OwnServer database, String extension) throws InterruptedException {
        try {
            database.rows("\\set VERBOSITY sqlstate", statement(extension));
            return false;
        } catch (IOException e) {
            return e.getMessage().matches("(?s).*: +XX00[12]");
        }
    }

    /** While clients work. An error cannot stop the upgrade any more, but the command fails. */
    void run() throws IOException, InterruptedException {
        for (OwnServer database : job.server().databases()) {
            try {
                for (String extension : outdated(database, true)) {
                    update(database, extension);
                }
                for (String extension : outdated(database, false)) {
                    job.warning(
                            "extension " + extension + " in " + database.name() + " was not updated",
                            "Its owner must run " + statement(extension) + ".");
                }
            } catch (IOException e) {
                job.error(
                        "could not list the extensions of " + database.name() + ": " + e.getMessage(),
                        "Run " + statement("...") + " there for each of them.");
            }
        }
    }

    /** Clients would wait behind a statement that waits for a lock. */
    private void update(OwnServer database, String extension) throws InterruptedException {
        try {
            database.rows("SET lock_timeout = '5s'", statement(extension));
            job.info("updated extension " + extension + " in " + database.name(), "");
        } catch (IOException e) {
            job.error(
                    "could not update extension " + extension + " in " + database.name() + ": " + e.getMessage(),
                    "Run " + statement(extension) + " there.");
        }
    }
}
