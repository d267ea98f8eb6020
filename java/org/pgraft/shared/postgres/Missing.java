package org.pgraft.shared.postgres;

/**
 * Something that a database needs, and a server lacks. Immutable.
 *
 * @param essential whether it prevents a switchover to the server; see {@link Requirements}
 * @param error how its test has failed
 */
public record Missing(Kind kind, String name, boolean essential, String database, String error) {
    private static final int LENGTH_MAX = 200;

    /** A running server keeps the list of locales that it has read at its start. */
    private static final String INSTALL_LOCALE =
            "Install the locale on {server}, for example with dpkg-reconfigure locales, and restart PostgreSQL there.";

    /** What can be missing. */
    public enum Kind {
        LOCALE("the locale \"{name}\"", INSTALL_LOCALE),
        /** Without it, the server cannot even read which locale that is. */
        DEFAULT_LOCALE("the default locale", INSTALL_LOCALE),
        ICU("ICU", "Install a build of PostgreSQL with ICU on {server}, and restart it."),
        LIBRARY("the library \"{name}\"", "Install the package with the library on {server}."),
        LIBRARY_VERSION(
                "another version of the library \"{name}\"",
                "Install the same version of its package on all machines, and run ALTER EXTENSION ... UPDATE."),
        PRELOAD(
                "\"{name}\" in shared_preload_libraries",
                "Add the library to shared_preload_libraries on {server}, and restart PostgreSQL there."),
        TEXT_SEARCH_FILE(
                "the text search file \"{name}\"", "Copy the file to PostgreSQL's directory tsearch_data on {server}."),
        COLLATION_VERSION(
                "another version of the collation \"{name}\"",
                "Indexes can give wrong results on {server}. Use the same version of the operating system on"
                        + " all machines. If it is new, run REINDEX in the database, and then ALTER DATABASE ..."
                        + " REFRESH COLLATION VERSION or ALTER COLLATION ... REFRESH VERSION.");

        private final String thing;
        private final String hint;

        Kind(String thing, String hint) {
            this.thing = thing;
            this.hint = hint;
        }
    }

    public Missing {
        name = printable(name);
        database = printable(database);
        error = printable(error);
    }

    /** Users choose these texts, which appear in the terminal of an operator. */
    private static String printable(String text) {
        return text.substring(0, Math.min(text.length(), LENGTH_MAX)).replaceAll("\\p{C}", "?");
    }

    /** A clause for a database whose requirements are unknown. */
    public static String unchecked(String database, String error) {
        return "could not check the locales and libraries of database \"" + printable(database) + "\": "
                + printable(error);
    }

    /** The same words on all servers that lack it. */
    public String thing() {
        return kind.thing.replace("{name}", name);
    }

    /** A clause for operators. The error of a locale only names the setting with which it was tested. */
    public String cause() {
        return "database \"" + database + "\" needs " + thing()
                + (kind == Kind.LOCALE ? ", which is not installed" : ": " + error);
    }

    /** What an operator can do, in full sentences. */
    public String hint(String server) {
        return kind.hint.replace("{server}", server);
    }
}
