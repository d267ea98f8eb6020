package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.pipeline.Memory;
import org.pgraft.fauxdb.pipeline.Output;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;

/** The commands that read documents. */
final class Reads {
    private Reads() {}

    private static Query query(Call call, String filter, Variables variables) {
        Fields fields = call.fields();
        long limit = call.request().name().equals("count") && fields.whole("limit", 0) != Long.MIN_VALUE
                ? Math.abs(fields.whole("limit", 0))
                : fields.count("limit", 0);
        Query query = call.query(fields, filter, variables);
        return new Query(query.filter(), query.sort(), fields.count("skip", 0), limit <= 0 ? Query.NO_LIMIT : limit);
    }

    private static Stream<Document> documents(Call call, Query query, Variables variables) {
        return call.context(variables).find(call.request().namespace().collection(), query);
    }

    /** The collection if PostgreSQL can return the result of the query as it is; otherwise null. */
    private static Collection direct(Call call, Query query) {
        Definition definition = call.definition();
        return definition == null
                        || definition.isView()
                        || !query.sort().collation().isSimple()
                ? null
                : call.collection();
    }

    /** The projection of a find; null without one. */
    private static Projection projection(Fields fields, Query query, Variables variables) {
        return fields.document("projection").isEmpty()
                ? null
                : Projection.parse(fields.document("projection"), query.filter(), variables);
    }

    private static Selection selection(Projection projection) {
        return projection == null ? Selection.ALL : projection.selection();
    }

    static void checkFindOptions(Fields fields) {
        for (String option : List.of("returnKey", "showRecordId")) {
            if (fields.flag(option, false)) {
                throw Code.unsupported("the option '" + option + "' of find");
            }
        }
    }

    static Document find(Call call) {
        Fields fields = call.fields();
        checkFindOptions(fields);
        if ("mongodump".equals(call.client().application)) {
            call.work().refuseRowSecurity();
        }
        Variables variables = call.variables(fields);
        Query query = query(call, "filter", variables);
        Projection projection = projection(fields, query, variables);
        if (fields.flag("tailable", false) || fields.flag("awaitData", false)) {
            return Tailing.open(call, query, projection);
        }
        Collection collection = projection == null ? direct(call, query) : null;
        Stream<byte[]> documents = collection != null
                ? collection.find(query).map(Row::bson)
                : call.context(variables)
                        .find(call.request().namespace().collection(), query, selection(projection))
                        .map(document -> projection == null ? document : projection.apply(document))
                        .map(document -> Bson.encode(Metadata.strip(document)));
        return call.services()
                .cursors()
                .open(
                        call.owner(),
                        call.request().namespace().toString(),
                        documents,
                        fields.count("batchSize", Call.FIRST_BATCH),
                        fields.strictFlag("singleBatch", false));
    }

    static Document count(Call call) {
        Variables variables = call.variables(call.fields());
        Query query = query(call, "query", variables);
        Collection collection = direct(call, query);
        long count;
        try (Stream<Document> documents = collection == null ? documents(call, query, variables) : Stream.empty()) {
            count = collection == null ? documents.count() : collection.count(query);
        }
        return new Document("n", count == (int) count ? (Object) (int) count : (Object) count);
    }

    static Document distinct(Call call) {
        Path path = Path.of(call.fields().string("key"));
        Memory memory = new Memory("distinct", call.services().settings().stageMemory());
        Variables variables = call.variables(call.fields());
        Set<Object> values = new TreeSet<>(variables.collation());
        Query query = query(call, "query", variables);
        Collection whole = query.filter().conjuncts().isEmpty() ? direct(call, query) : null;
        try (Stream<Document> documents = whole == null
                ? documents(call, query, variables)
                : whole.withAllValues(path).map(Row::document)) {
            documents.forEachOrdered(document ->
                    path.values(document).stream().filter(values::add).forEach(memory::keep));
        }
        byte[] encoded = Bson.encode(new Document("values", values));
        if (encoded.length > Bson.MAX_SIZE) {
            throw new MongoServerError(17217, "distinct too big, 16mb cap");
        }
        return new Document("values", new ArrayList<>(values));
    }

    /** Whether the request is a pipeline that writes. */
    static boolean hasOutput(Request request) {
        return request.body().get("pipeline") instanceof List<?> stages
                && !stages.isEmpty()
                && Output.isOutput(stages.getLast());
    }

    /** The stages that read. */
    private static List<Object> stages(Call call) {
        List<Object> stages = call.fields().list("pipeline");
        return stages.subList(0, stages.size() - (hasOutput(call.request()) ? 1 : 0));
    }

    private static Pipeline pipeline(Call call, Context context) {
        Pipeline pipeline = new Pipeline(stages(call), context);
        Index hint = call.hint(call.fields());
        return hint == null ? pipeline : pipeline.scanning(hint);
    }

    private static Stream<Document> run(Call call, Context context) {
        List<Object> stages = stages(call);
        Map.Entry<String, Object> first = stages.isEmpty() ? Map.entry("", "") : Reshaping.stage(stages.get(0));
        Stream<Document> source = switch (first.getKey()) {
            case "$collStats" -> Stream.of(Statistics.stage(call, Fields.of(first.getKey(), first.getValue())));
            case "$indexStats" -> Statistics.indexes(call);
            case "$documents" ->
                new Fields(
                                "$documents",
                                new Document(
                                        "value",
                                        Expression.parse(first.getValue(), context.variables())
                                                .evaluate(new Document())))
                        .documents("value").stream();
            default -> null;
        };
        return source == null
                ? pipeline(call, context).run(call.request().namespace().collection())
                : new Pipeline(stages.subList(1, stages.size()), context).run(source);
    }

    static Document aggregate(Call call) {
        if (Watches.opens(call.request())) {
            return Watches.open(call);
        }
        if (call.fields().flag("explain", false)) {
            return plan(call, false);
        }
        call.fields().required("cursor");
        Context context = call.context(call.variables(call.fields()));
        Stream<Document> documents = run(call, context);
        String namespace = call.request().database() + "."
                + (call.fields().get("aggregate") instanceof String name ? name : "$cmd.aggregate");
        if (!hasOutput(call.request())) {
            return call.cursor(namespace, documents);
        }
        try (documents) {
            List<Object> stages = call.fields().list("pipeline");
            Output.write(
                    Reshaping.stage(stages.getLast()),
                    documents,
                    !call.fields().flag("bypassDocumentValidation", false),
                    context);
        }
        return call.cursor(namespace, Stream.empty());
    }

    static Document explain(Call call) {
        Document command = new Document(call.fields().document("explain"))
                .append("$db", call.request().database());
        return plan(
                new Call(call.services(), call.client(), new Request(command, Map.of()), call.work(), false),
                !call.fields().string("verbosity", "allPlansExecution").equals("queryPlanner"));
    }

    /** For a write, this is the plan that finds its documents. */
    private static Document plan(Call call, boolean analyze) {
        String name = call.request().name();
        Fields statement = name.matches("update|delete")
                ? new Fields(name, Bson.decode(call.request().batch(name + "s").get(0)))
                : call.fields();
        Variables variables = call.variables(statement);
        Pipeline pipeline = name.equals("aggregate") ? pipeline(call, call.context(variables)) : null;
        Query query = switch (name) {
            case "aggregate" -> pipeline.query(call.request().namespace().collection());
            case "find" -> query(call, "filter", variables);
            case "count", "distinct", "findAndModify" -> query(call, "query", variables);
            case "update", "delete" -> call.query(statement, "q", variables);
            default -> throw Code.unsupported("explain for the command '" + name + "'");
        };
        Collection collection = call.collection();
        boolean collated = !query.sort().collation().isSimple();
        Selection selection = collated
                ? Selection.ALL
                : pipeline != null ? pipeline.selection() : selection(projection(statement, query, variables));
        Document plan = collection == null
                ? new Document("stage", "EOF")
                : collection.explain(collated ? Query.of(query.filter()) : query, selection, analyze);
        plan.putIfNotNull("sortedInMemory", collated ? true : null);
        plan.putIfNotNull("stagesInMemory", pipeline == null ? null : pipeline.stagesInMemory());
        Document reply = new Document("explainVersion", "1")
                .append(
                        "queryPlanner",
                        new Document("namespace", call.request().namespace().toString()).append("winningPlan", plan));
        if (analyze) {
            long start = System.nanoTime();
            long count = collection == null ? 0 : collection.count(query);
            reply.put(
                    "executionStats",
                    new Document("executionSuccess", true)
                            .append("nReturned", count)
                            .append("totalDocsExamined", plan.getOrDefault("docsExamined", 0L))
                            .append("executionTimeMillis", (System.nanoTime() - start) / 1_000_000));
        }
        return reply;
    }
}
