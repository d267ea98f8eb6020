package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.Collections;
import java.util.Set;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.storage.Namespace;

/**
 * A command that may run in a {@link Group}: an insert, a change of one document by its _id, or a find of one document
 * by the value of one field.
 *
 * @param value that of the field; null for an insert
 */
record SmallCommand(Task task, Kind kind, Object value) {
    /** What the commands of a group have in common. */
    record Kind(String user, Namespace namespace, Path field, boolean writes) {}

    private static final Set<String> VALUE_TYPES = Set.of("objectId", "string", "int", "long", "double", "binData");
    private static final Set<String> OTHER_FINDS = Set.of("sort", "skip", "hint", "collation", "tailable");

    /** Null for any other command. Does not block. */
    static SmallCommand of(Task task) {
        Request request = task.request();
        try {
            if (request.inTransaction() || Concerns.maxTime(request) != 0) {
                return null;
            }
            return switch (request.name()) {
                case "find" -> find(task, request.fields());
                case "insert" -> of(task, Path.ID, null);
                case "findAndModify", "update", "delete" ->
                    Writes.isSingleWrite(request) ? change(task, Writes.filterOfSingleWrite(request)) : null;
                default -> null;
            };
        } catch (RuntimeException e) {
            // The execution of the command reports the error.
            return null;
        }
    }

    private static SmallCommand of(Task task, Path field, Object value) {
        Request request = task.request();
        return new SmallCommand(
                task,
                new Kind(
                        task.client().user,
                        request.namespace(),
                        field,
                        !request.name().equals("find")),
                value);
    }

    private static SmallCommand change(Task task, Object filter) {
        return filter instanceof Document fields && isPlain(fields.get("_id"))
                ? of(task, Path.ID, fields.get("_id"))
                : null;
    }

    private static SmallCommand find(Task task, Fields options) {
        Document filter = options.document("filter");
        // An empty first batch would leave a cursor on the connection of the group.
        if (filter.size() != 1
                || options.count("limit", 0) != 1
                || options.count("batchSize", 1) == 0
                || !Collections.disjoint(OTHER_FINDS, task.request().body().keySet())) {
            return null;
        }
        String field = filter.keySet().iterator().next();
        return !field.startsWith("$") && isPlain(filter.get(field))
                ? of(task, Path.of(field), filter.get(field))
                : null;
    }

    private static boolean isPlain(Object value) {
        return VALUE_TYPES.contains(Values.type(value));
    }
}
