package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Metadata;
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
 * An aggregation pipeline. PostgreSQL runs the leading stages {@code $match}, {@code $sort}, {@code $skip} and
 * {@code $limit}, and a count or a selection of fields that follows them. The other stages run here, on one document at
 * a time where they can.
 */
public final class Pipeline {
    /** A stage must not change the documents that it receives. */
    interface Stage extends UnaryOperator<Stream<Document>> {}

    private static final int MAX_STAGES = 1000;
    private static final Set<String> MISSING_STAGES = Set.of(
            "$bucketAuto",
            "$currentOp",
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
    private Query query = Query.of(Filter.all());
    /** The number of stages that {@link #query} covers. */
    private int leading;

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
        Sort sort = query.sort().keys().isEmpty() ? new Sort(index.keys(), index.collation()) : query.sort();
        query = new Query(index.restrict(query.filter()), sort, query.skip(), query.limit());
        return this;
    }

    /** The part that PostgreSQL runs. */
    public Query query() {
        return query;
    }

    /** The same for a collection, whose indexes decide where {@code $geoNear} searches. */
    public Query query(String name) {
        if (!stages.isEmpty() && stages.get(0) instanceof GeoNear near) {
            Namespace namespace = new Namespace(context.database(), name);
            return near.query(context.catalog().definition(context.work(), namespace), needed(1));
        }
        return query;
    }

    /** The fields that PostgreSQL must return. */
    public Selection selection() {
        return leading < sources.size()
                        && Reshaping.parse(sources.get(leading), context.variables()) instanceof Projection projection
                ? projection.selection()
                : Selection.ALL;
    }

    /** The names of the stages that run in FauxDB. */
    public List<String> stagesInMemory() {
        return sources.stream().skip(leading).map(Map.Entry::getKey).toList();
    }

    /** Runs the pipeline on a collection. The caller closes the stream. */
    public Stream<Document> run(String name) {
        Collection collection = context.collection(name);
        if (collection != null
                && !sources.isEmpty()
                && sources.get(0).getKey().equals("$sample")
                && query.filter().conjuncts().isEmpty()) {
            return apply(
                    collection
                            .sample(Fields.of("$sample", sources.get(0).getValue())
                                    .count("size", 0))
                            .map(Row::document),
                    0);
        }
        if (collection != null
                && leading < stages.size()
                && stages.get(leading) instanceof Group group
                && group.onlyCounts()) {
            return apply(group.counted(collection.count(query)), leading + 1);
        }
        return apply(context.find(name, query(name), selection()), leading);
    }

    /** Runs the pipeline on documents that are not from a collection. */
    public Stream<Document> run(Stream<Document> input) {
        return apply(input, 0);
    }

    Stream<Document> apply(Stream<Document> input, int first) {
        Stream<Document> documents = input;
        for (Stage stage : stages.subList(first, stages.size())) {
            documents = stage.apply(documents).peek(document -> context.work().checkTime());
        }
        return documents.map(Metadata::strip);
    }

    private Stage stage(int position) {
        String name = sources.get(position).getKey();
        Object operand = sources.get(position).getValue();
        UnaryOperator<Document> reshaping = Reshaping.parse(sources.get(position), context.variables());
        if (reshaping != null) {
            return documents -> documents.map(document -> Metadata.carry(document, reshaping.apply(document)));
        }
        if (!COLLATING_STAGES.contains(name)) {
            context.variables().collation().refuse("the stage " + name);
        }
        boolean whole = query.skip() == 0 && query.limit() == Query.NO_LIMIT;
        return switch (name) {
            case "$match" -> {
                Filter filter = FilterParser.parse(Fields.of(name, operand).document(), context.variables());
                if (filter.contains(Filter.Near.class)) {
                    throw new MongoServerError(
                            5626500, "$near and $nearSphere are not allowed in $match; use $geoNear or $geoWithin");
                } else if (filter.contains(Filter.Text.class) && (!whole || leading != position)) {
                    throw new MongoServerError(17313, "$match with $text is only allowed as the first pipeline stage");
                }
                push(
                        position,
                        whole,
                        new Query(new Filter.And(List.of(query.filter(), filter)), query.sort(), 0, Query.NO_LIMIT));
                yield documents -> documents.filter(filter::matches);
            }
            case "$sort" -> {
                Sort sort = Sort.parse(
                        Fields.of(name, operand).document(), context.variables().collation());
                if (sort.keys().isEmpty()) {
                    throw new MongoServerError(15976, "$sort stage must have at least one sort key");
                }
                push(
                        position,
                        whole && query.sort().keys().isEmpty(),
                        new Query(query.filter(), sort, 0, Query.NO_LIMIT));
                yield Stages.sort(sort, needed(position + 1), context);
            }
            case "$skip" -> {
                long count = count(position, 0);
                push(
                        position,
                        query.limit() == Query.NO_LIMIT && query.skip() == 0,
                        new Query(query.filter(), query.sort(), count, Query.NO_LIMIT));
                yield documents -> documents.skip(count);
            }
            case "$limit" -> {
                long count = count(position, 1);
                push(
                        position,
                        true,
                        new Query(query.filter(), query.sort(), query.skip(), Math.min(count, query.limit())));
                yield documents -> documents.limit(count);
            }
            case "$group" -> new Group(Fields.of(name, operand).document(), true, context);
            case "$count" ->
                new Group(
                        new Document("_id", null)
                                .append(
                                        new Fields(name, new Document(name, operand)).string(name),
                                        new Document("$sum", 1)),
                        false,
                        context);
            case "$sortByCount" -> {
                Stage group =
                        new Group(new Document("_id", operand).append("count", new Document("$sum", 1)), true, context);
                Stage sort = Stages.sort(Sort.parse(new Document("count", -1)), needed(position + 1), context);
                yield documents -> sort.apply(group.apply(documents));
            }
            case "$bucket" -> Group.buckets(Fields.of(name, operand), context);
            case "$unwind" -> Stages.unwind(operand);
            case "$sample" -> Stages.sample(Fields.of(name, operand), context);
            case "$facet" -> Stages.facet(Fields.of(name, operand), context);
            case "$geoNear" -> {
                if (position > 0) {
                    throw new MongoServerError(40603, "$geoNear is only valid as the first stage in a pipeline");
                }
                yield new GeoNear(Fields.of(name, operand), context.variables());
            }
            case "$redact" -> Stages.redact(operand, context);
            case "$lookup" -> Joins.lookup(Fields.of(name, operand), context);
            case "$graphLookup" -> Joins.graphLookup(Fields.of(name, operand), context);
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
            case "$changeStream" ->
                throw new MongoServerError(
                        40602, "$changeStream is only valid as the first stage of an aggregate command");
            default ->
                throw MISSING_STAGES.contains(name)
                        ? Code.unsupported("the stage " + name)
                        : new MongoServerError(40324, "Unrecognized pipeline stage name: '" + name + "'");
        };
    }

    private void push(int position, boolean possible, Query extended) {
        if (possible && leading == position) {
            query = extended;
            leading++;
        }
    }

    private long count(int position, long least) {
        if (sources.get(position).getValue() instanceof Number number
                && number.longValue() >= least
                && number.doubleValue() == (double) number.longValue()) {
            return number.longValue();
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
