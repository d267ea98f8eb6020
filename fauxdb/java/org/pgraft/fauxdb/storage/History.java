package org.pgraft.fauxdb.storage;

import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;

/** Calls the functions for the history of changes; sql/changes.sql explains it. A position is a unique time in nanoseconds since 1970. */
public final class History {
  /** A database, or a collection in it. A name that is null stands for all. */
  public record Scope(String database, String collection) {
    public boolean overlaps(Scope other) {
      return database == null || other.database == null
          || database.equals(other.database) && (collection == null || other.collection == null || collection.equals(other.collection));
    }
  }

  /**
   * @param operation the {@code operationType} of MongoDB
   * @param document the new document, or only its _id; null for a change of the collection itself
   * @param description the changed fields of an update; otherwise null
   * @param target the new name in a rename; otherwise null
   */
  public record Change(long position, String operation, Scope source, byte[] document, byte[] description, Scope target) {}

  /** @param reached the position up to which the history was searched */
  public record Page(List<Change> changes, long reached, boolean hasMore) {}

  /** @param head the last position */
  public record News(long head, Set<Scope> changed) {}

  private History() {}

  public static long position(Instant time) {
    return time.getEpochSecond() * 1_000_000_000 + time.getNano();
  }

  /** Gives new changes their positions, and reports what has changed after a position. Null if change streams are not enabled. */
  public static News poll(Work work, Instant now, long seen) {
    Set<Scope> changed = new HashSet<>();
    List<Long> heads = work.query(Sql.of("SELECT * FROM fauxdb.poll_changes(?, ?)", position(now), seen), row -> {
      if (row.getString(2) != null) {
        changed.add(new Scope(row.getString(2), row.getString(3)));
      }
      return row.getLong(1);
    });
    return heads.isEmpty() ? null : new News(heads.get(0), changed);
  }

  /** Deletes the changes that exceed the limits, in short transactions. */
  public static void trim(Work work, Instant now) {
    boolean more = true;
    while (more) {
      more = work.query(Sql.of("SELECT fauxdb.trim_changes(?)", position(now)), row -> row.getBoolean(1)).get(0);
    }
  }

  /**
   * The next changes that the role may read, with about 1 MB at most. Fails if the history has a gap after the position.
   *
   * @param mustExist whether the position is one that the history has assigned, and not any time
   */
  public static Page read(Work work, Scope scope, long after, boolean mustExist, long count) {
    List<Change> rows = work.query(Sql.of("SELECT bson, doc, position, operation, database, collection, description, new_database, new_collection"
        + " FROM fauxdb.read_changes(?, ?, ?::text, ?::text, ?)", after, mustExist, scope.database, scope.collection, count),
        row -> new Change(row.getLong(3), row.getString(4), new Scope(row.getString(5), row.getString(6)), Row.bson(row.getBytes(1), row.getString(2)),
            row.getBytes(7), row.getString(8) == null ? null : new Scope(row.getString(8), row.getString(9))));
    Change last = rows.get(rows.size() - 1);
    return new Page(rows.subList(0, rows.size() - 1), last.position, last.operation.equals("more"));
  }

  /** Fails unless the role may read all changes of a collection. Otherwise, its stream would be silent. */
  public static void checkPrivileges(Work work, Namespace namespace) {
    if (work.query(Sql.of("SELECT fauxdb.may_watch(fauxdb.caller(), to_regclass(?)) IS FALSE", namespace.sql()), row -> row.getBoolean(1)).get(0)) {
      throw Code.Unauthorized.error("a change stream on " + namespace + " needs the privilege SELECT, and a table without row security");
    }
  }

  /** Fails if the trigger of a collection in the scope is missing or disabled, as after a restore from an older dump. */
  public static void checkRecorded(Work work, Scope scope) {
    String table = scope.collection == null ? null : new Namespace(scope.database, scope.collection).table();
    List<String> missing = work.query(Sql.of("SELECT relation::text FROM fauxdb.collections WHERE NOT recorded AND coalesce(database = ?::text, true)"
        + " AND coalesce(table_name = ?::text, true) AND fauxdb.may_watch(fauxdb.caller(), relation) LIMIT 1", scope.database, table),
        row -> row.getString(1));
    if (!missing.isEmpty()) {
      throw Code.ChangeStreamFatalError.error("the changes of " + missing.get(0) + " are not recorded."
          + " A superuser can run SELECT fauxdb.enable_change_streams() again in PostgreSQL.");
    }
  }
}
