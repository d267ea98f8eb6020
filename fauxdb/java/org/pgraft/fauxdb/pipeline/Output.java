package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Update;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Schema;
import org.pgraft.fauxdb.storage.SpillFile;

/**
 * The final stages {@code $out} and {@code $merge}. They write in the transaction of the command, so all of it or
 * nothing.
 */
public final class Output {
    public static final Set<String> MERGE_OPTIONS = Set.of("into", "on", "whenMatched", "whenNotMatched", "let");
    public static final Set<String> TARGET_OPTIONS = Set.of("db", "coll");

    private Output() {}

    public static boolean isOutput(Object stage) {
        return stage instanceof Document document && (document.containsKey("$out") || document.containsKey("$merge"));
    }

    public static void write(
            Map.Entry<String, Object> stage, Stream<Document> documents, boolean validate, Context context) {
        boolean out = stage.getKey().equals("$out");
        if (!out) {
            context.variables().collation().refuse("the stage $merge");
        }
        Fields fields = out || stage.getValue() instanceof String
                ? new Fields(stage.getKey(), new Document("into", stage.getValue()))
                : Fields.of("$merge", stage.getValue()).allow(MERGE_OPTIONS);
        Fields into = fields.required("into") instanceof String name
                ? new Fields("into", new Document("coll", name))
                : Fields.of("into", fields.get("into"));
        into.allow(TARGET_OPTIONS);
        Namespace namespace = new Namespace(into.string("db", context.database()), into.string("coll"));
        // The pipeline may read the target, so it must have ended before the first write.
        try (SpillFile result = new SpillFile()) {
            documents.forEachOrdered(document -> result.add(Bson.encode(document)));
            // The lock of the collection orders these commands.
            Schema.change(context.work(), namespace, Schema::ensure);
            Collection target =
                    context.catalog().findOrCreate(context.work(), namespace).validating(validate);
            if (out) {
                target.clear();
            }
            while (result.nextLength() > 0) {
                Document document = Bson.decode(result.next());
                if (out || !merge(fields, document, target, context)) {
                    target.insert(List.of(target.prepare(document, null)));
                }
            }
        }
    }

    /** Returns false if the document must be inserted. */
    private static boolean merge(Fields fields, Document document, Collection target, Context context) {
        List<?> on = fields.get("on") instanceof List<?> list ? list : List.of(fields.string("on", "_id"));
        if (!on.equals(List.of("_id"))
                && target.definition().indexes().stream()
                        .noneMatch(index -> index.specification().containsKey("unique")
                                && ((Document) index.specification().get("key"))
                                        .keySet()
                                        .equals(Set.copyOf(on)))) {
            throw new MongoServerError(51183, "Cannot find index to verify that join fields will be unique");
        }
        Filter same = new Filter.And(on.stream()
                .map(name -> Path.strict((String) name))
                .map(path -> {
                    if (!path.equals(Path.ID)
                            && List.of(Values.Rank.NULL, Values.Rank.ARRAY).contains(Values.rank(path.get(document)))) {
                        throw new MongoServerError(
                                51132, "$merge write error: 'on' field cannot be missing, null, undefined or an array");
                    }
                    return FilterParser.in(
                            path,
                            Values.isMissing(path.get(document))
                                    ? List.of()
                                    : Collections.singletonList(path.get(document)));
                })
                .toList());
        Object action = fields.has("whenMatched") ? fields.get("whenMatched") : "merge";
        Object change = action instanceof List
                ? action
                : switch (String.valueOf(action)) {
                    case "merge" ->
                        List.of(new Document(
                                "$replaceWith", new Document("$mergeObjects", List.of("$$ROOT", "$$new"))));
                    case "replace" -> List.of(new Document("$replaceWith", "$$new"));
                    case "keepExisting", "fail" -> List.of();
                    default -> throw Code.BadValue.error("unrecognized value of whenMatched: " + action);
                };
        Update update = new Update(
                change,
                same,
                List.of(),
                context.variables().with("new", document).let(fields.document("let"), document));
        if (target.modifyFirst(Query.of(same), update) != null) {
            // The insert reports the duplicate.
            return !action.equals("fail");
        }
        return switch (fields.string("whenNotMatched", "insert")) {
            case "insert" -> false;
            case "discard" -> true;
            default ->
                throw new MongoServerError(13113, "$merge could not find a matching document in the target collection");
        };
    }
}
