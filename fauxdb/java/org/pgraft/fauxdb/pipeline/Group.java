package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.expression.Sum;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Origins;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.storage.Query;

/** The stage {@code $group}, and those that are a form of it. */
final class Group implements Pipeline.Stage {
    private static final Set<String> ACCUMULATORS =
            Set.of("$sum", "$avg", "$min", "$max", "$first", "$last", "$push", "$addToSet", "$mergeObjects");

    private record Output(String name, String operator, Object source, Expression input) {}

    /**
     * The state of an accumulator for one group.
     *
     * @param partial the state as a value for a temporary file
     * @param merge adds such a value
     */
    private record State(
            Consumer<Object> add, Supplier<Object> result, Supplier<Object> partial, Consumer<Object> merge) {
        State(Consumer<Object> add, Supplier<Object> result) {
            this(add, result, result, add);
        }
    }

    private final Object idSource;
    private final Expression id;
    private final boolean showId;
    private final List<Output> outputs = new ArrayList<>();
    private final Context context;

    Group(Document specification, boolean showId, Context context) {
        if (!specification.containsKey("_id")) {
            throw new MongoServerError(15955, "a group specification must include an _id");
        }
        this.context = context;
        this.showId = showId;
        idSource = specification.get("_id");
        id = Expression.parse(withNull(idSource), context.variables());
        specification.forEach((name, value) -> {
            if (!name.equals("_id")) {
                outputs.add(output(name, value));
            }
        });
    }

    /** In MongoDB, the only field of an _id is null instead of missing. */
    private static Object withNull(Object id) {
        if (id instanceof Document fields && fields.size() == 1) {
            String name = fields.keySet().iterator().next();
            if (!name.startsWith("$")) {
                return new Document(name, new Document("$ifNull", Arrays.asList(fields.get(name), null)));
            }
        }
        return id;
    }

    private Output output(String name, Object value) {
        if (!(value instanceof Document call)
                || call.size() != 1
                || name.contains(".")
                || name.startsWith("$")
                || name.isEmpty()) {
            throw new MongoServerError(
                    40234,
                    "The field '" + name + "' must be an accumulator object, and its name must not contain '.' or '$'");
        }
        String operator = call.keySet().iterator().next();
        if (operator.equals("$count")) {
            return output(name, new Document("$sum", 1));
        }
        if (!ACCUMULATORS.contains(operator)) {
            throw new MongoServerError(15952, "FauxDB does not support the group operator '" + operator + "'");
        }
        if (call.get(operator) instanceof List) {
            throw new MongoServerError(40237, "The " + operator + " accumulator is a unary operator");
        }
        return new Output(
                name, operator, call.get(operator), Expression.parse(call.get(operator), context.variables()));
    }

    /** The stage {@code $bucket}. */
    static Group buckets(Fields fields, Context context) {
        fields.allow(Set.of("groupBy", "boundaries", "default", "output"));
        List<Object> bounds = fields.list("boundaries");
        List<Document> branches = new ArrayList<>();
        for (int i = 1; i < bounds.size(); i++) {
            if (Values.rank(bounds.get(i - 1)) != Values.rank(bounds.get(i))
                    || Values.compare(bounds.get(i - 1), bounds.get(i)) >= 0) {
                throw Code.BadValue.error("the boundaries of $bucket must have one type and ascend");
            }
            Document low = new Document("$literal", bounds.get(i - 1));
            Object value = fields.required("groupBy");
            branches.add(new Document("then", low)
                    .append(
                            "case",
                            new Document(
                                    "$and",
                                    List.of(
                                            new Document("$gte", List.of(value, low)),
                                            new Document(
                                                    "$lt", List.of(value, new Document("$literal", bounds.get(i))))))));
        }
        Document choice = new Document("branches", branches);
        if (fields.document().containsKey("default")) {
            if (bounds.size() > 1
                    && Values.compare(fields.get("default"), bounds.get(0)) >= 0
                    && Values.compare(fields.get("default"), bounds.getLast()) < 0) {
                throw Code.BadValue.error("the default of $bucket must be outside its boundaries");
            }
            choice.put("default", new Document("$literal", fields.get("default")));
        }
        return new Group(
                new Document("_id", new Document("$switch", choice))
                        .appendAll(
                                fields.has("output")
                                        ? fields.document("output")
                                        : new Document("count", new Document("$sum", 1))),
                true,
                context);
    }

    Origins origins() {
        return Origins.ofGroup(idSource, context.variables().collation());
    }

    /** Null unless the key is one field, and only the first and the last document of each group count. */
    Query.Groups ends() {
        Object single = idSource instanceof Document fields && fields.size() == 1 && !FilterParser.isOperators(fields)
                ? fields.values().iterator().next()
                : idSource;
        Path key = Expression.field(single);
        List<String> operators = outputs.stream().map(Output::operator).toList();
        return key != null
                        && context.variables().collation().isSimple()
                        && Set.of("$first", "$last").containsAll(operators)
                ? new Query.Groups(key, operators.contains("$last"))
                : null;
    }

    /** Whether the result depends only on the number of documents. */
    boolean onlyCounts() {
        return (idSource == null || idSource instanceof Number)
                && outputs.stream()
                        .allMatch(output -> output.operator.equals("$sum")
                                && Integer.valueOf(1).equals(output.source));
    }

    /** The result for so many documents, if {@link #onlyCounts}. */
    Stream<Document> counted(long count) {
        Document result = showId ? new Document("_id", idSource) : new Document();
        outputs.forEach(
                output -> result.put(output.name, count == (int) count ? (Object) (int) count : (Object) count));
        return count == 0 ? Stream.empty() : Stream.of(result);
    }

    @Override
    public Stream<Document> apply(Stream<Document> documents) {
        Memory memory = context.spillingMemory("$group");
        Map<Object, List<State>> groups = new TreeMap<>(context.variables().collation());
        try (documents;
                SortedRuns runs = new SortedRuns(this::compareIds)) {
            documents.forEachOrdered(document -> {
                List<State> states = groups.computeIfAbsent(id.evaluate(document), key -> {
                    memory.keep(key);
                    return start(memory);
                });
                for (int i = 0; i < outputs.size(); i++) {
                    states.get(i).add.accept(outputs.get(i).input.evaluate(document));
                }
                if (memory.isFull()) {
                    runs.add(partials(groups));
                    groups.clear();
                    memory.clear();
                }
            });
            if (runs.isEmpty()) {
                return groups.entrySet().stream().map(group -> result(group.getKey(), group.getValue()));
            }
            runs.add(partials(groups));
            return combine(runs.merge());
        }
    }

    private int compareIds(Document a, Document b) {
        return context.variables().collation().compare(a.get("_id"), b.get("_id"));
    }

    private static Stream<Document> partials(Map<Object, List<State>> groups) {
        return groups.entrySet().stream()
                .map(group -> new Document("_id", group.getKey())
                        .append(
                                "states",
                                group.getValue().stream()
                                        .map(state -> state.partial.get())
                                        .toList()));
    }

    /** Combines the adjacent parts of each group. One group must fit into memory. */
    private Stream<Document> combine(Stream<Document> partials) {
        Iterator<Document> parts = partials.iterator();
        Document[] next = {parts.next()};
        return Stream.generate(() -> next[0])
                .takeWhile(Objects::nonNull)
                .map(first -> {
                    List<State> states = start(context.memory("$group"));
                    while (next[0] != null && compareIds(first, next[0]) == 0) {
                        Iterator<?> values = ((List<?>) next[0].get("states")).iterator();
                        states.forEach(state -> state.merge.accept(values.next()));
                        next[0] = parts.hasNext() ? parts.next() : null;
                    }
                    return result(first.get("_id"), states);
                })
                .onClose(partials::close);
    }

    private Document result(Object key, List<State> states) {
        Document result = showId ? new Document("_id", Values.isMissing(key) ? null : key) : new Document();
        for (int i = 0; i < outputs.size(); i++) {
            Object value = states.get(i).result.get();
            result.put(outputs.get(i).name, Values.isMissing(value) ? null : value);
        }
        return result;
    }

    private List<State> start(Memory memory) {
        return outputs.stream().map(output -> start(output, memory)).toList();
    }

    private State start(Output output, Memory memory) {
        // An empty document is about as large as a state.
        Document merged = memory.keep(new Document());
        String operator = output.operator;
        return switch (operator) {
            case "$sum", "$avg" -> {
                Sum sum = new Sum();
                yield new State(
                        sum::add, operator.equals("$sum") ? sum::total : sum::average, sum::partial, sum::merge);
            }
            case "$push", "$addToSet" -> {
                Collection<Object> values = operator.equals("$push")
                        ? new ArrayList<>()
                        : new TreeSet<>(context.variables().collation());
                Consumer<Object> add = value -> {
                    if (!Values.isMissing(value) && values.add(value)) {
                        memory.keep(value);
                    }
                };
                Supplier<Object> all = () -> new ArrayList<>(values);
                yield new State(add, all, all, part -> ((List<?>) part).forEach(add));
            }
            case "$mergeObjects" ->
                new State(
                        value -> {
                            if (Values.rank(value) != Values.Rank.NULL) {
                                Fields.of(operator, value)
                                        .document()
                                        .forEach((name, field) -> memory.release(merged.put(name, memory.keep(field))));
                            }
                        },
                        () -> merged);
            default -> single(operator, memory);
        };
    }

    /** The accumulators that keep one of the values. */
    private State single(String operator, Memory memory) {
        List<Object> kept = new ArrayList<>(1);
        return new State(
                value -> {
                    boolean better = switch (operator) {
                        case "$first" -> kept.isEmpty();
                        case "$last" -> true;
                        default ->
                            Values.rank(value) != Values.Rank.NULL
                                    && (kept.isEmpty()
                                            || Integer.signum(context.variables()
                                                            .collation()
                                                            .compare(value, kept.get(0)))
                                                    == (operator.equals("$min") ? -1 : 1));
                    };
                    if (better) {
                        kept.forEach(memory::release);
                        kept.clear();
                        kept.add(memory.keep(value));
                    }
                },
                () -> kept.isEmpty() ? null : kept.get(0));
    }
}
