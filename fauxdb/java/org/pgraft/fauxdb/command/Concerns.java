package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.replica.Status.Role;

/** Checks the options that every command has: read preference, read concern, write concern and time limit. */
final class Concerns {
  private static final Set<String> READ_LEVELS = Set.of("local", "available", "majority");

  private Concerns() {}

  static void checkRole(Request request, boolean needsPrimary, Role role) {
    if (role != Role.PRIMARY && needsPrimary) {
      throw Code.NotWritablePrimary.error("not primary");
    }
    Fields concern = new Fields("readConcern", request.fields().document("readConcern")).allow(Set.of("level", "afterClusterTime"));
    String level = concern.string("level", "local");
    if (!READ_LEVELS.contains(level) && !(level.equals("snapshot") && request.inTransaction())) {
      throw Code.InvalidOptions.error("FauxDB does not support the read concern '" + level + "' here");
    }
    if (role == Role.SECONDARY) {
      if (new Fields("$readPreference", request.fields().document("$readPreference")).string("mode", "primary").equals("primary")) {
        throw Code.NotPrimaryNoSecondaryOk.error("not primary and secondaryOk=false");
      }
      if (concern.has("afterClusterTime")) {
        throw Code.unsupported("causally consistent reads from a secondary; read from the primary, or start the session with causalConsistency=false");
      }
    }
  }

  /** The error for a write concern that can never be met; otherwise null. What a commit waits for is up to PostgreSQL. */
  static Document checkWriteConcern(Request request, int members) {
    Object w = request.fields().document("writeConcern").get("w");
    if (w instanceof Number count && count.longValue() > members) {
      return Replies.describe(Code.UnsatisfiableWriteConcern.error("Not enough data-bearing nodes"));
    }
    boolean tag = w instanceof Document || w instanceof String && !w.equals("majority");
    return tag ? Replies.describe(Code.UnknownReplWriteConcern.error("No write concern mode named '" + w + "' found in replica set configuration")) : null;
  }

  /** In milliseconds; 0 for no limit. */
  static long maxTime(Request request) {
    return Math.min(request.fields().count("maxTimeMS", 0), Integer.MAX_VALUE);
  }
}
