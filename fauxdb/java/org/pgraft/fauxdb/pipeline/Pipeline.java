package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Origins;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;

/**
 * An aggregation pipeline. PostgreSQL runs what the {@link Planner} moves to the start, and a count or a selection of
 * fields that follows. The other stages run here, on one document at a time where they can.
 */
public final class Pipeline {
    /** A stage must not change the documents that it receives. */
    interface Stage extends UnaryOperator<Stream<Document>> {}

    private static final int MAX_STAGES = 1000;
    private static final Set<String> MISSING_STAGES = Set.of(
            "$bucketAuto",
            "$densify",
            "$fill",
            "$listLocalSessions",
            "$listSessions",
            "$planCacheStats",
            "$search",
            "$searchMeta",
            "$setWindowFields",
            "$vectorSearch");
    private static final Set<String> COLLATING_STAGES = Set.of(
            "$match",
            "$sort",
            "$skip",
            "$limit",
            "$group",
            "$count",
            "$sortByCount",
            "$unwind",
            "$sample",
            "$facet",
            "$geoNear",
            "$redact",
            "$lookup",
            "$unionWith");

    private final Context context;
    private final List<Map.Entry<String, Object>> sources;
    private final List<Stage> stages = new ArrayList<>();
    private final Planner planner = new Planner();

    /** The index of a hint; null without one. */
    private Index hint;

    public Pipeline(List<Object> specification, Context context) {
        if (specification.size() > MAX_STAGES) {
            throw Code.FailedToParse.error("a pipeline can have at most " + MAX_STAGES + " stages");
        }
        this.context = context;
        sources = specification.stream().map(Reshaping::stage).toList();
        for (int i = 0; i < sources.size(); i++) {
            stages.add(stage(i));
        }
    }

    /** Lets the pipeline read the documents of an index, in its order unless the pipeline starts with a sort. */
    public Pipeline scanning(Index index) {
        hint = index;
        return this;
    }

    /** Appends a query as stages, for a view. */
    Pipeline followedBy(Query query) {
        planner.match(stages.size(), query.filter());
        stages.add(documents -> documents.filter(query.filter()::matches));
        if (!query.sort().keys().isEmpty()) {
            planner.sort(stages.size(), query.sort());
            stages.add(Stages.sort(query.sort(), query.end(), context));
        }
        planner.page(stages.size(), query.skip(), query.limit());
        stages.add(documents -> documents.skip(query.skip()).limit(query.limit()));
        return this;
    }

    /** The part that PostgreSQL runs. */
    public Query query() {
        Query query = planner.query();
        if (hint == null) {
            return query;
        }
        Sort sort = query.sort().keys().isEmpty() ? new Sort(hint.keys(), hint.collation()) : query.sort();
        return new Query(hint.restrict(query.filter()), sort, query.skip(), query.limit());
    }

    /** The same for a collection, whose indexes decide where {@code $geoNear} searches, and what a group reads. */
    public Query query(String name) {
        if (!stages.isEmpty() && stages.get(0) instanceof GeoNear near) {
            Namespace namespace = new Namespace(context.database(), name);
            return near.query(context.catalog().definition(context.work(), namespace), needed(1));
        }
        Query query = query();
        List<Stage> rest = remaining();
        Query.Groups groups = !rest.isEmpty() && rest.get(0) instanceof Group group ? group.ends() : null;
        Collection collection = groups != null && query.skip() == 0 && query.limit() == Query.NO_LIMIT
                ? context.collection(name)
                : null;
        return collection != null && collection.canJump(groups.key())
                ? new Query(query.filter(), query.sort(), 0, Query.NO_LIMIT, groups)
                : query;
    }

    private List<Stage> remaining() {
        return planner.remaining().stream().map(stages::get).toList();
    }

    /** The fields that PostgreSQL must return. */
    public Selection selection() {
        int first = planner.remaining().isEmpty()
                ? sources.size()
                : planner.remaining().get(0);
        return first < sources.size()
                        && Reshaping.parse(sources.get(first), context.variables()) instanceof Projection projection
                ? projection.selection()
                : Selection.ALL;
    }

    /** The names of the stages that run in FauxDB. */
    public List<String> stagesInMemory() {
        return planner.remaining().stream()
                .map(sources::get)
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Runs the pipeline on a collection. The caller closes the stream. */
    public Stream<Document> run(String name) {
        Collection collection = context.collection(name);
        if (collection != null
                && !sources.isEmpty()
                && sources.get(0).getKey().equals("$sample")
                && query().filter().conjuncts().isEmpty()) {
            return apply(
                    collection
                            .sample(Fields.of("$sample", sources.get(0).getValue())
                                    .count("size", 0))
                            .map(Row::document),
                    stages);
        }
        List<Stage> rest = remaining();
        if (collection != null && !rest.isEmpty() && rest.get(0) instanceof Group group && group.onlyCounts()) {
            return apply(group.counted(collection.count(query())), rest.subList(1, rest.size()));
        }
        return apply(context.find(name, query(name), selection()), rest);
    }

    /** Runs the pipeline on documents that are not from a collection. */
    public Stream<Document> run(Stream<Document> input) {
        return apply(input, stages);
    }

    private Stream<Document> apply(Stream<Document> input, List<Stage> chosen) {
        Stream<Document> documents = input;
        for (Stage stage : chosen) {
            documents = stage.apply(documents).peek(document -> Cancellation.check());
        }
        return documents.map(Metadata::strip);
    }

    private Stage stage(int position) {
        String name = sources.get(position).getKey();
        Object operand = sources.get(position).getValue();
        UnaryOperator<Document> reshaping = Reshaping.parse(sources.get(position), context.variables());
        if (reshaping != null) {
            planner.keep(position, Reshaping.origins(reshaping), true);
            return documents -> documents.map(document -> Metadata.carry(document, reshaping.apply(document)));
        }
        if (!COLLATING_STAGES.contains(name)) {
            context.variables().collation().refuse("the stage " + name);
        }
        return switch (name) {
            case "$match" -> {
                Filter filter = FilterParser.parse(Fields.of(name, operand).document(), context.variables());
                if (filter.contains(Filter.Near.class)) {
                    throw new MongoServerError(
                            5626500, "$near and $nearSphere are not allowed in $match; use $geoNear or $geoWithin");
                } else if (filter.contains(Filter.Text.class) && !planner.isAtStart()) {
                    throw new MongoServerError(17313, "$match with $text is only allowed as the first pipeline stage");
                }
                planner.match(position, filter);
                yield documents -> documents.filter(filter::matches);
            }
            case "$sort" -> {
                Sort sort = Sort.parse(
                        Fields.of(name, operand).document(), context.variables().collation());
                if (sort.keys().isEmpty()) {
                    throw new MongoServerError(15976, "$sort stage must have at least one sort key");
                }
                planner.sort(position, sort);
                yield Stages.sort(sort, needed(position + 1), context);
            }
            case "$skip" -> {
                long count = count(position, 0);
                planner.page(position, count, Query.NO_LIMIT);
                yield documents -> documents.skip(count);
            }
            case "$limit" -> {
                long count = count(position, 1);
                planner.page(position, 0, count);
                yield documents -> documents.limit(count);
            }
            case "$unwind" -> {
                Stage stage = Stages.unwind(operand);
                Predicate<String> kept = allBut(operand, "path").and(allBut(operand, "includeArrayIndex"));
                planner.keep(position, Origins.keeping(kept), false);
                yield stage;
            }
            case "$lookup", "$graphLookup" -> {
                Fields options = Fields.of(name, operand);
                planner.keep(position, Origins.keeping(allBut(operand, "as")), true);
                yield name.equals("$lookup") ? Joins.lookup(options, context) : Joins.graphLookup(options, context);
            }
            case "$group" -> {
                Group group = new Group(Fields.of(name, operand).document(), true, context);
                planner.keep(position, group.origins(), false);
                yield group;
            }
            case "$sortByCount" -> {
                Group group =
                        new Group(new Document("_id", operand).append("count", new Document("$sum", 1)), true, context);
                Stage sort = Stages.sort(Sort.parse(new Document("count", -1)), needed(position + 1), context);
                planner.keep(position, group.origins(), false);
                yield documents -> sort.apply(group.apply(documents));
            }
            default -> {
                planner.block(position);
                yield blockingStage(position, name, operand);
            }
        };
    }

    /** The top-level fields except the one in the path that an option names. A string stands for each option. */
    private static Predicate<String> allBut(Object operand, String option) {
        Object path = operand instanceof Document options ? options.get(option) : operand;
        String changed =
                path instanceof String text ? text.replaceFirst("^\\$", "").split("\\.", 2)[0] : null;
        return field -> !field.equals(changed);
    }

    private Stage blockingStage(int position, String name, Object operand) {
        return switch (name) {
            case "$count" ->
                new Group(
                        new Document("_id", null)
                                .append(
                                        new Fields(name, new Document(name, operand)).string(name),
                                        new Document("$sum", 1)),
                        false,
                        context);
            case "$bucket" -> Group.buckets(Fields.of(name, operand), context);
            case "$sample" -> Stages.sample(Fields.of(name, operand), context);
            case "$facet" -> Stages.facet(Fields.of(name, operand), context);
            case "$geoNear" -> {
                if (position > 0) {
                    throw new MongoServerError(40603, "$geoNear is only valid as the first stage in a pipeline");
                }
                yield new GeoNear(Fields.of(name, operand), context.variables());
            }
            case "$redact" -> Stages.redact(operand, context);
            case "$unionWith" ->
                Joins.union(
                        operand instanceof String
                                ? new Fields(name, new Document("coll", operand))
                                : Fields.of(name, operand),
                        context);
            case "$out", "$merge" ->
                throw new MongoServerError(40601, name + " can only be the final stage in the pipeline");
            case "$collStats", "$indexStats", "$documents" ->
                throw Code.unsupported(name + " except as the first stage of an aggregate command");
            case "$changeStream", "$currentOp" ->
                throw new MongoServerError(40602, name + " is only valid as the first stage of an aggregate command");
            default ->
                throw MISSING_STAGES.contains(name)
                        ? Code.unsupported("the stage " + name)
                        : new MongoServerError(40324, "Unrecognized pipeline stage name: '" + name + "'");
        };
    }

    private long count(int position, long least) {
        Long count = Numbers.exact(sources.get(position).getValue());
        if (count != null && count >= least) {
            return count;
        }
        throw Code.BadValue.error(sources.get(position).getKey() + " needs a whole number of at least " + least);
    }

    /** How many documents the stages from this position on read at most. */
    private long needed(int position) {
        String name = position < sources.size() ? sources.get(position).getKey() : "";
        long count = name.equals("$limit")
                ? count(position, 1)
                : name.equals("$skip") ? count(position, 0) + needed(position + 1) : Query.NO_LIMIT;
        return count < 0 ? Query.NO_LIMIT : count;
    }
}
