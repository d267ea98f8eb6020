package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/**
 * Resolves the positional operators {@code $}, {@code $[]} and {@code $[name]} in the paths of an update. Immutable.
 */
final class Positions {
    private final Filter filter;
    private final Map<String, Filter> arrayFilters = new HashMap<>();

    Positions(Filter filter, List<Document> definitions, List<Path> paths, Variables variables) {
        this.filter = filter;
        for (Document definition : definitions) {
            Filter parsed = FilterParser.parse(definition, variables);
            Set<String> names = new HashSet<>();
            collectNames(parsed, names);
            if (names.size() != 1 || arrayFilters.put(names.iterator().next(), parsed) != null) {
                throw Code.FailedToParse.error(
                        "each array filter needs its own single top-level field name, found " + names);
            }
        }
        Set<String> unused = new HashSet<>(arrayFilters.keySet());
        for (Path path : paths) {
            for (String step : path.steps()) {
                String name = identifier(step);
                if (name != null && !name.isEmpty() && !arrayFilters.containsKey(name)) {
                    throw Code.BadValue.error(
                            "No array filter found for identifier '" + name + "' in path '" + path + "'");
                }
                unused.remove(name);
            }
        }
        if (!unused.isEmpty()) {
            throw Code.FailedToParse.error(
                    "The array filter for identifier '" + unused.iterator().next() + "' was not used in the update");
        }
    }

    private static String identifier(String step) {
        return step.startsWith("$[") && step.endsWith("]") ? step.substring(2, step.length() - 1) : null;
    }

    private static void collectNames(Filter filter, Set<String> names) {
        if (filter instanceof Filter.Leaf leaf) {
            names.add(leaf.path().steps().get(0));
        } else if (filter instanceof Filter.Not not) {
            collectNames(not.part(), names);
        } else {
            parts(filter).forEach(part -> collectNames(part, names));
        }
    }

    private static List<Filter> parts(Filter filter) {
        return filter instanceof Filter.And and
                ? and.written()
                : filter instanceof Filter.Or or ? or.parts() : List.of();
    }

    /**
     * The position of the first element of an array that the filter matched; -1 if the filter did not look into an
     * array.
     */
    static int matched(Filter filter, Document document, Path array) {
        int position = matched(filter, document, array.steps().get(0));
        return position >= 0 ? position : matched(filter, document, (String) null);
    }

    /** @param field only conditions on this top-level field count; null for all */
    private static int matched(Filter filter, Document document, String field) {
        if (filter instanceof Filter.Leaf leaf) {
            return field == null || leaf.path().steps().get(0).equals(field) ? matched(leaf, document) : -1;
        }
        int position = -1;
        for (Filter part : parts(filter)) {
            // The document of an update has no metadata with which to test a search again.
            boolean holds = part.contains(Filter.Ranked.class) ? filter instanceof Filter.And : part.matches(document);
            int found = holds ? matched(part, document, field) : -1;
            position = found >= 0 && (position < 0 || filter instanceof Filter.And) ? found : position;
        }
        return position;
    }

    private static int matched(Filter.Leaf leaf, Document document) {
        List<String> steps = leaf.path().steps();
        for (int length = 1; length <= steps.size(); length++) {
            if (leaf.path().prefix(length).get(document) instanceof List<?> list
                    && (length == steps.size() || Path.position(steps.get(length)) < 0)) {
                for (int i = 0; i < list.size(); i++) {
                    Object alone = Collections.singletonList(list.get(i));
                    for (int step = length - 1; step >= 0; step--) {
                        alone = new Document(steps.get(step), alone);
                    }
                    // A condition can also be true for the array as a whole, which has no position.
                    boolean element = length == steps.size() && !(leaf instanceof Filter.ElemMatch);
                    if (element ? leaf.appliesToElements() && leaf.accepts(list.get(i)) : leaf.matches(alone)) {
                        return i;
                    }
                }
                return -1;
            }
        }
        return -1;
    }

    /** The paths without positional operators that a path stands for in this document. */
    List<Path> resolve(Path path, Document document) {
        for (int i = 0; i < path.steps().size(); i++) {
            String step = path.steps().get(i);
            if (step.equals("$") || identifier(step) != null) {
                if (i == 0) {
                    throw Code.BadValue.error(
                            "Cannot have a positional element in the first position in path '" + path + "'");
                }
                List<Path> paths = new ArrayList<>();
                for (int position : positions(step, path.prefix(i), document)) {
                    List<String> steps = new ArrayList<>(path.steps());
                    steps.set(i, Integer.toString(position));
                    paths.addAll(resolve(new Path(steps), document));
                }
                return List.copyOf(paths);
            }
        }
        return List.of(path);
    }

    private List<Integer> positions(String step, Path array, Document document) {
        if (step.equals("$")) {
            int position = matched(filter, document, array);
            if (position < 0) {
                throw Code.BadValue.error("The positional operator did not find the match needed from the query.");
            }
            return List.of(position);
        }
        Object value = array.get(document);
        if (!(value instanceof List<?> list)) {
            throw Code.BadValue.error(
                    Values.isMissing(value)
                            ? "The path '" + array + "' must exist in the document in order to apply array updates."
                            : "Cannot apply array updates to non-array element " + array);
        }
        String name = identifier(step);
        List<Integer> positions = new ArrayList<>();
        for (int i = 0; i < list.size(); i++) {
            if (name.isEmpty() || arrayFilters.get(name).matches(new Document(name, list.get(i)))) {
                positions.add(i);
            }
        }
        return List.copyOf(positions);
    }
}
