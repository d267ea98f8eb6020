package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** A parsed update: a replacement, a list of operators, or a pipeline. Immutable. */
public final class Update implements UnaryOperator<Document> {
    private static final Comparator<Path> BY_STEPS = (a, b) -> Values.compare(a.steps(), b.steps());

    private final Filter filter;
    private final Document replacement;
    private final List<UnaryOperator<Document>> stages = new ArrayList<>();
    private final List<Modifier> modifiers = new ArrayList<>();
    private final Positions positions;

    public Update(Object source, Filter filter, List<Document> arrayFilters, Variables variables) {
        this.filter = filter;
        replacement = source instanceof Document document && !FilterParser.isOperators(document) ? document : null;
        if (source instanceof List<?> pipeline) {
            for (Object stage : pipeline) {
                UnaryOperator<Document> change = Reshaping.parse(Reshaping.stage(stage), variables);
                if (change == null) {
                    throw Code.InvalidOptions.error(
                            Reshaping.stage(stage).getKey() + " is not allowed to be used within an update");
                }
                stages.add(change);
            }
        } else if (!(source instanceof Document document)) {
            throw Code.FailedToParse.error("Update argument must be either an object or an array");
        } else if (replacement == null) {
            document.forEach((operator, fields) -> modifiers.addAll(Modifier.parse(operator, fields, variables)));
        }
        // MongoDB adds new fields in the order of their names.
        modifiers.sort(Comparator.comparing(Modifier::destination, BY_STEPS));
        List<Path> paths = new ArrayList<>();
        for (Modifier modifier : modifiers) {
            paths.add(modifier.path());
            if (modifier.operator().equals("$rename")) {
                paths.add(modifier.destination());
            }
        }
        checkConflicts(paths, Code.ConflictingUpdateOperators);
        checkArrayUpdates(paths);
        positions = new Positions(filter, arrayFilters, paths, variables);
    }

    private static void checkConflicts(List<Path> paths, Code code) {
        paths.sort(BY_STEPS);
        for (int i = 1; i < paths.size(); i++) {
            if (paths.get(i).startsWith(paths.get(i - 1))) {
                throw code.error("Updating the path '" + paths.get(i) + "' would create a conflict at '"
                        + paths.get(i - 1) + "'");
            }
        }
    }

    /** An update cannot reach into the same array both with {@code $[]} and with a position or a name. */
    private static void checkArrayUpdates(List<Path> paths) {
        Map<Path, Boolean> usesBrackets = new HashMap<>();
        for (Path path : paths) {
            for (int i = 1; i < path.steps().size(); i++) {
                boolean brackets = path.steps().get(i).startsWith("$[");
                if (usesBrackets.computeIfAbsent(path.prefix(i), parent -> brackets) != brackets) {
                    throw Code.ConflictingUpdateOperators.error(
                            "Updating the path '" + path + "' would create a conflict at '" + path.prefix(i) + "'");
                }
            }
        }
    }

    public boolean isReplacement() {
        return replacement != null;
    }

    /** The new version of a document. The argument is not changed. */
    @Override
    public Document apply(Document old) {
        return apply(old, false);
    }

    /** The document of an upsert. It has no _id unless the filter or the update gives one. */
    public Document upsert() {
        Document seed = new Document();
        List<Filter.In> equalities = new ArrayList<>();
        collectEqualities(filter, equalities);
        equalities.removeIf(equality -> replacement != null && !equality.path().startsWith(Path.ID));
        checkConflicts(new ArrayList<>(equalities.stream().map(Filter.In::path).toList()), Code.NotSingleValueField);
        equalities.sort(Comparator.comparing(Filter.In::path, BY_STEPS));
        equalities.forEach(equality -> Modifier.set(
                seed,
                Modifier.path(equality.path().toString()),
                equality.values().iterator().next()));
        return apply(seed, true);
    }

    private static void collectEqualities(Filter filter, List<Filter.In> equalities) {
        if (filter instanceof Filter.And and) {
            and.written().forEach(part -> collectEqualities(part, equalities));
        } else if (filter instanceof Filter.In in && in.values().size() == 1) {
            equalities.add(in);
        } else if (filter instanceof Filter.Collated collated) {
            collectEqualities(collated.original(), equalities);
        } else if (filter instanceof Filter.Or or && or.parts().size() == 1) {
            collectEqualities(or.parts().get(0), equalities);
        }
    }

    private Document apply(Document old, boolean inserting) {
        Document changed = (replacement != null ? replacement : old).cloneDeeply();
        for (UnaryOperator<Document> stage : stages) {
            changed = stage.apply(changed);
        }
        List<Map.Entry<Path, Modifier>> changes = new ArrayList<>();
        for (Modifier modifier : modifiers) {
            List<Path> paths = positions.resolve(modifier.path(), old);
            if (inserting || !modifier.operator().equals("$setOnInsert")) {
                paths.forEach(path -> changes.add(Map.entry(path, modifier)));
            }
        }
        checkConflicts(
                new ArrayList<>(changes.stream().map(Map.Entry::getKey).toList()), Code.ConflictingUpdateOperators);
        for (Map.Entry<Path, Modifier> change : changes) {
            change.getValue().apply(changed, change.getKey());
        }
        boolean allowsDollar = !stages.isEmpty() || (inserting && replacement == null);
        for (String name : changed.keySet()) {
            if (name.startsWith("$") && !old.containsKey(name) && !Path.isReferenceField(name) && !allowsDollar) {
                throw Code.DollarPrefixedFieldName.error(
                        "The dollar ($) prefixed field '" + name + "' is not allowed in an update");
            }
        }
        if (!old.containsKey("_id")) {
            return changed;
        }
        if (changed.containsKey("_id") ? !Values.equal(old.get("_id"), changed.get("_id")) : !modifiers.isEmpty()) {
            throw Code.ImmutableField.error(
                    "Performing an update on the path '_id' would modify the immutable field '_id'");
        }
        return new Document("_id", old.get("_id")).appendAll(changed);
    }
}
