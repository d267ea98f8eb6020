package org.pgraft.fauxdb.migration;

import java.util.Set;
import org.pgraft.fauxdb.storage.Namespace;

/** The name of a collection in MongoDB. FauxDB may not accept it. */
record Name(String database, String collection) implements Comparable<Name> {
    static boolean isInternal(String database) {
        return Set.of("admin", "config", "local").contains(database);
    }

    /** Whether MongoDB itself maintains the collection. */
    boolean isInternal() {
        return isInternal(database) || (collection.startsWith("system.") && !hasJavaScript());
    }

    boolean hasJavaScript() {
        return collection.equals("system.js");
    }

    /** Fails if FauxDB does not accept the name. */
    Namespace namespace() {
        return new Namespace(database, collection);
    }

    @Override
    public int compareTo(Name other) {
        return toString().compareTo(other.toString());
    }

    @Override
    public String toString() {
        return database + "." + collection;
    }
}
