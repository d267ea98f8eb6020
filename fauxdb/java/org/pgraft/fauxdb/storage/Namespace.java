package org.pgraft.fauxdb.storage;

import java.nio.charset.StandardCharsets;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;

/** The name of a collection. A database is a schema in PostgreSQL, and a collection is a table. */
public record Namespace(String database, String collection) {
    private static final Set<String> RESERVED = Set.of("fauxdb", "pgraft", "information_schema");
    private static final String FORBIDDEN = "/\\. \"$\0";
    private static final int MAX_IDENTIFIER = 63;
    private static final int MAX_LENGTH = 255;

    public Namespace {
        checkDatabase(database);
        if (collection.isEmpty()
                || collection.startsWith(".")
                || collection.indexOf('$') >= 0
                || collection.indexOf(0) >= 0
                || bytes(database) + 1 + bytes(collection) > MAX_LENGTH) {
            throw Code.InvalidNamespace.error("Invalid namespace specified '" + database + "." + collection + "'");
        }
    }

    public static String checkDatabase(String name) {
        if (name.isEmpty() || bytes(name) > MAX_IDENTIFIER || hasForbidden(name)) {
            throw Code.InvalidNamespace.error("Invalid database name: '" + name + "'");
        }
        if (RESERVED.contains(name) || name.startsWith("pg_")) {
            throw Code.InvalidNamespace.error(
                    "database name '" + name + "' is reserved for a schema of PostgreSQL or FauxDB");
        }
        return name;
    }

    /** Each command checks its name several times, so this uses no pattern. */
    private static boolean hasForbidden(String name) {
        for (int i = 0; i < name.length(); i++) {
            if (FORBIDDEN.indexOf(name.charAt(i)) >= 0) {
                return true;
            }
        }
        return false;
    }

    private static int bytes(String name) {
        return name.getBytes(StandardCharsets.UTF_8).length;
    }

    /** The longest start of a name with at most so many bytes. */
    static String truncate(String name, int bytes) {
        String start = name.substring(0, Math.min(name.length(), bytes));
        while (bytes(start) > bytes
                || (!start.isEmpty() && Character.isHighSurrogate(start.charAt(start.length() - 1)))) {
            start = start.substring(0, start.length() - 1);
        }
        return start;
    }

    /** The name of the table. A name that is too long for PostgreSQL ends in a hash. */
    String table() {
        return bytes(collection) <= MAX_IDENTIFIER
                ? collection
                : truncate(collection, MAX_IDENTIFIER - 17) + "$"
                        + Keys.hash(collection).substring(0, 16);
    }

    /** The name of the table in SQL. */
    String sql() {
        return Sql.identifier(database) + "." + Sql.identifier(table());
    }

    /**
     * Makes a statement on this table fail unless the user trusts its owners, and for a write also its triggers; see
     * sql/trust.sql. An earlier check would not be enough: the name can meanwhile belong to another table, whose code
     * already runs while PostgreSQL plans.
     *
     * <p>PostgreSQL checks the elements of an array constant when it parses a statement, after it has locked the table.
     * It parses again whenever the table has changed. Otherwise the check costs nothing, because nothing reads it.
     */
    Sql guard(Sql statement) {
        String table = sql();
        String checks = check(table, "trusted_table") + (statement.isWrite() ? ", " + checkTriggers(table) : "");
        return new Sql(
                "WITH guard AS (SELECT " + checks + " FROM " + table + ") " + statement.text(), statement.parameters());
    }

    /** The constant that checks the triggers of a table. */
    static String checkTriggers(String table) {
        return check(table, "writable_table");
    }

    private static String check(String table, String domain) {
        String array = "{\"" + table.replace("\\", "\\\\").replace("\"", "\\\"") + "\"}";
        return Sql.literal(array) + "::fauxdb." + domain + "[]";
    }

    @Override
    public String toString() {
        return database + "." + collection;
    }
}
