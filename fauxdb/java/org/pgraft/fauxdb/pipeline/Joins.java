package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.pipeline.Pipeline.Stage;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.storage.Query;

/** The stages that read another collection. Their queries can use the indexes of that collection. */
final class Joins {
    private Joins() {}

    private static Document with(Document document, String field, Object value, Context context) {
        return Projection.adding(new Document(field, new Document("$literal", value)), context.variables())
                .apply(document);
    }

    static Stage lookup(Fields fields, Context context) {
        fields.allow(Set.of("from", "as", "localField", "foreignField", "let", "pipeline"));
        String from = fields.string("from");
        String as = fields.string("as");
        boolean byField = fields.has("localField") || fields.has("foreignField") || !fields.has("pipeline");
        Path local = byField ? Path.strict(fields.string("localField")) : null;
        Path foreign = byField ? Path.strict(fields.string("foreignField")) : null;
        List<Object> stages = fields.has("pipeline") ? fields.list("pipeline") : List.of();
        Document variables = fields.document("let");
        Pipeline constant = variables.isEmpty() ? new Pipeline(stages, context) : null;
        Function<Document, Pipeline> pipeline = document -> constant != null
                ? constant
                : new Pipeline(stages, context.with(context.variables().let(variables, document)));
        BiFunction<Document, Stream<Document>, Document> join =
                (document, found) -> with(document, as, Stages.collect(found, context.memory("$lookup")), context);
        if (!byField) {
            return documents -> documents.map(
                    document -> join.apply(document, pipeline.apply(document).run(from)));
        }
        return documents -> {
            LookupBatches batches = new LookupBatches(documents.iterator(), from, local, foreign, context);
            return Stream.generate(batches::next)
                    .takeWhile(Objects::nonNull)
                    .map(document ->
                            join.apply(document, pipeline.apply(document).run(batches.matches(document))))
                    .onClose(documents::close);
        };
    }

    static Stage graphLookup(Fields fields, Context context) {
        fields.allow(Set.of(
                "from",
                "as",
                "startWith",
                "connectFromField",
                "connectToField",
                "maxDepth",
                "depthField",
                "restrictSearchWithMatch"));
        Expression start = Expression.parse(fields.required("startWith"), context.variables());
        Path from = Path.strict(fields.string("connectFromField"));
        Path to = Path.strict(fields.string("connectToField"));
        Filter restriction = FilterParser.parse(fields.document("restrictSearchWithMatch"), context.variables())
                .refuseSearch("$graphLookup");
        long maxDepth = fields.whole("maxDepth", Long.MAX_VALUE);
        if (maxDepth < 0) {
            throw Code.BadValue.error("maxDepth of $graphLookup must not be negative");
        }
        return documents -> documents.map(document -> {
            Memory memory = context.memory("$graphLookup");
            Set<Object> seen = new TreeSet<>(Values::compare);
            List<Document> reached = new ArrayList<>();
            List<Object> frontier = Path.ID.values(new Document("_id", start.evaluate(document)));
            for (long depth = 0; depth <= maxDepth && !frontier.isEmpty(); depth++) {
                Query query = Query.of(new Filter.And(List.of(
                        FilterParser.in(to, frontier),
                        // Unlike in a filter, null does not match a missing field.
                        frontier.contains(null) ? new Filter.Exists(to) : Filter.all(),
                        restriction)));
                frontier = new ArrayList<>();
                for (Document next : Stages.collect(
                        context.find(fields.string("from"), query).filter(found -> seen.add(found.get("_id"))),
                        memory)) {
                    frontier.addAll(from.values(next));
                    reached.add(
                            fields.has("depthField") ? with(next, fields.string("depthField"), depth, context) : next);
                }
            }
            return with(document, fields.string("as"), reached, context);
        });
    }

    static Stage union(Fields fields, Context context) {
        fields.allow(Set.of("coll", "pipeline"));
        Pipeline pipeline = new Pipeline(fields.has("pipeline") ? fields.list("pipeline") : List.of(), context);
        return documents -> {
            Stream<Document> others = pipeline.run(fields.string("coll"));
            // The iterator of Stream.concat() would read one of its parts into memory.
            Iterator<Document> first = documents.iterator();
            Iterator<Document> second = others.iterator();
            return Stream.generate(() -> first.hasNext() ? first.next() : second.hasNext() ? second.next() : null)
                    .takeWhile(Objects::nonNull)
                    .onClose(documents::close)
                    .onClose(others::close);
        };
    }
}
