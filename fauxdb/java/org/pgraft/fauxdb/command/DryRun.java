package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.pipeline.Output;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Expression;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.replica.Status;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.watch.ChangeStream;

/** Parses definitions and commands without a server. Each method throws the error that a client would get. */
public final class DryRun {
    /** For the stages that a {@link Pipeline} does not parse. */
    private static final Map<String, Set<String>> STAGE_OPTIONS = Map.of(
            "$collStats",
            Statistics.STAGE_OPTIONS,
            "$indexStats",
            Set.of(),
            "$changeStream",
            ChangeStream.OPTIONS,
            "$currentOp",
            CurrentOp.STAGE_OPTIONS,
            "$out",
            Output.TARGET_OPTIONS,
            "$merge",
            Output.MERGE_OPTIONS);

    private DryRun() {}

    /** Returns the options of a collection or a view as FauxDB would store them. */
    public static Document collection(Namespace namespace, Document options) {
        Document create = new Document("create", namespace.collection())
                .appendAll(options)
                .append("$db", namespace.database());
        Document stored = SchemaCommands.options(new Request(create, Map.of()));
        command(create);
        return stored;
    }

    /** Returns an index as FauxDB would create it in a restore. */
    public static Index index(Document specification) {
        return Index.parse(RestoreOptions.withoutUnknownOptions(specification));
    }

    /** Checks a command. Errors that depend on stored documents or indexes remain unnoticed. */
    public static void command(Document body) {
        Request request = new Request(body, Map.of());
        Commands.of(request);
        Concerns.checkRole(request, false, Status.Role.PRIMARY);
        Fields fields = request.fields();
        switch (request.name()) {
            case "find" -> {
                Reads.checkFindOptions(fields);
                Projection.parse(fields.document("projection"), query(fields, "filter"), variables(fields));
            }
            case "count", "distinct" -> query(fields, "query");
            case "findAndModify", "findandmodify" -> {
                Filter filter = query(fields, "query");
                Projection.parse(fields.document("fields"), filter, variables(fields));
                if (fields.has("update")) {
                    Writes.parseUpdate(fields, "update", filter, variables(fields));
                }
            }
            case "aggregate" -> subpipeline(fields, variables(fields), request.database());
            case "create", "collMod" -> {
                SchemaCommands.options(request);
                subpipeline(fields, variables(fields), request.database());
            }
            case "createIndexes" -> RestoreOptions.indexes(fields).forEach(Index::parse);
            default -> {}
        }
    }

    /** Checks one statement of the command {@code update} or {@code delete}. */
    public static void statement(Document statement) {
        Fields fields = new Fields("update", statement);
        Filter filter = query(fields, "q");
        if (fields.has("u")) {
            Writes.parseUpdate(fields.allow(Statements.UPDATE_FIELDS), "u", filter, variables(fields));
        }
    }

    private static Variables variables(Fields fields) {
        return Variables.at(Instant.EPOCH)
                .with(Collation.parse(fields.document("collation")))
                .let(fields.document("let"), new Document());
    }

    private static Filter query(Fields fields, String filter) {
        Sort.parse(fields.document("sort"));
        return FilterParser.parse(fields.document(filter), variables(fields));
    }

    private static void subpipeline(Fields fields, Variables variables, String database) {
        if (fields.has("pipeline")) {
            pipeline(fields.list("pipeline"), variables, database);
        }
    }

    /** The stages in a {@code $lookup} with variables are parsed only when it runs, so this descends into them. */
    private static void pipeline(List<Object> stages, Variables variables, String database) {
        List<Object> ordinary = new ArrayList<>(stages);
        for (Object element : stages) {
            Map.Entry<String, Object> stage = Reshaping.stage(element);
            Fields operand =
                    new Fields(stage.getKey(), stage.getValue() instanceof Document given ? given : new Document());
            switch (stage.getKey()) {
                case "$documents" -> ordinary.remove(element);
                case "$collStats", "$indexStats", "$changeStream", "$currentOp", "$out", "$merge" -> {
                    operand.allow(STAGE_OPTIONS.get(stage.getKey()));
                    ordinary.remove(element);
                }
                case "$facet" ->
                    operand.document().keySet().forEach(name -> pipeline(operand.list(name), variables, database));
                case "$lookup", "$unionWith" -> {
                    Variables inner = variables;
                    for (Map.Entry<String, Object> variable :
                            operand.document("let").entrySet()) {
                        Expression.parse(variable.getValue(), variables);
                        inner = inner.with(variable.getKey(), null);
                    }
                    subpipeline(operand, inner, database);
                }
                default -> {}
            }
        }
        new Pipeline(ordinary, Context.forParsing(database, variables));
    }
}
