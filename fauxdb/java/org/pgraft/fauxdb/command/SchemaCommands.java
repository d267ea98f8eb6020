package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Capped;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Schema;
import org.pgraft.fauxdb.storage.Sql;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;

/** The commands that create, change and drop collections and indexes. */
final class SchemaCommands {
    /** A drop locks the table and each of its indexes, and PostgreSQL has room for only a few thousand locks. */
    private static final int DROPS_PER_COMMIT = 16;

    private SchemaCommands() {}

    /**
     * Runs a change that needs an exclusive lock on the table. It waits in short steps, because all other commands for
     * the table wait behind it. In between, it frees the locks of cursors.
     */
    private static <T> T exclusively(Call call, Namespace namespace, Function<Schema, T> change) {
        call.work().execute(Sql.of("SET LOCAL lock_timeout = '100ms'"));
        while (true) {
            try {
                return call.work().undoOnError(() -> Schema.change(call.work(), namespace, change));
            } catch (SqlFailure e) {
                if (!e.isBlocked()) {
                    throw e;
                }
                call.services().cursors().releaseLocks(namespace.database() + ".");
            }
        }
    }

    /** Checks the options of a collection, and returns them as they are stored. */
    static Document options(Request request) {
        Fields fields = request.fields();
        if (fields.has("timeseries") || fields.has("expireAfterSeconds")) {
            throw Code.unsupported("time series collections");
        }
        Variables variables = Variables.at(Instant.now()).with(Collation.parse(fields.document("collation")));
        FilterParser.parse(fields.document("validator"), variables).refuseSearch("a validator");
        if (!fields.string("validationLevel", "off").matches("off|strict|moderate")
                || !fields.string("validationAction", "warn").matches("error|warn")) {
            throw Code.BadValue.error(
                    "validationLevel must be off, strict or moderate, and validationAction must be error or warn");
        }
        Document options = Capped.options(fields);
        List.of("validator", "validationLevel", "validationAction")
                .forEach(name -> options.putIfNotNull(name, fields.get(name)));
        options.putIfNotNull("collation", variables.collation().specification());
        if (fields.has("viewOn") || fields.has("pipeline")) {
            if (!options.isEmpty()) {
                throw Code.unsupported("views with a size, a validator or a collation");
            }
            Namespace source = new Namespace(request.database(), fields.string("viewOn"));
            List<Object> stages = fields.has("pipeline") ? fields.list("pipeline") : List.of();
            // This checks the stages.
            new Pipeline(stages, Context.forParsing(request.database(), variables));
            options.append("viewOn", source.collection()).append("pipeline", stages);
        }
        return options;
    }

    static Document create(Call call) {
        RestoreOptions.checkIdIndex(call.fields());
        Document options = options(call.request());
        return Schema.change(call.work(), call.request().namespace(), schema -> {
            if (schema.find() != null) {
                throw Code.NamespaceExists.error(
                        "Collection already exists. NS: " + call.request().namespace());
            }
            schema.create(options);
            return new Document();
        });
    }

    static Document modify(Call call) {
        Document options = options(call.request());
        return Schema.change(call.work(), call.request().namespace(), schema -> {
            Definition definition = schema.require();
            if (!options.isEmpty() && definition.isView() != options.containsKey("viewOn")) {
                throw Code.InvalidOptions.error(
                        "only a view has the options viewOn and pipeline, and it has no others");
            }
            schema.setOptions(new Document(definition.options()).appendAll(options));
            return call.fields().has("index")
                    ? modifyIndex(
                            schema, Fields.of("collMod.index", call.fields().get("index")))
                    : new Document();
        });
    }

    private static Document modifyIndex(Schema schema, Fields change) {
        change.allow(Set.of("name", "keyPattern", "expireAfterSeconds"));
        Index index = requireIndex(
                schema.require(), change.has("name") ? change.string("name") : change.required("keyPattern"));
        if (index.isId()) {
            throw Code.InvalidOptions.error("the index on _id cannot be a TTL index");
        }
        long seconds = change.count("expireAfterSeconds");
        schema.setExpiry(index, seconds);
        Document reply = new Document();
        reply.putIfNotNull("expireAfterSeconds_old", index.specification().get("expireAfterSeconds"));
        return reply.append("expireAfterSeconds_new", seconds);
    }

    private static Index requireIndex(Definition definition, Object nameOrKey) {
        Index index = definition.index(nameOrKey);
        if (index == null) {
            throw Code.IndexNotFound.error(
                    nameOrKey instanceof Document key
                            ? "can't find index with key: " + key.toString(true, "{ ", " }")
                            : "index not found with name [" + nameOrKey + "]");
        }
        return index;
    }

    /** Makes a unique index a multikey index. The writer need not own the collection. */
    static void allowArrays(Services services, String user, SqlFailure.FirstArray refused) {
        try (Work work = services.postgres().open(user)) {
            Catalog.Table table = Catalog.of(work, refused);
            if (table == null) {
                return;
            }
            String writer = user == null ? services.settings().postgresUser() : user;
            if (table.owner().equals(writer)) {
                Schema.change(work, table.namespace(), schema -> {
                    schema.allowArrays(refused.index());
                    return null;
                });
            } else {
                // The user's connection stays taken, so that its limit applies.
                try (Work task = services.postgres().openForTask(Duration.ofHours(1), user)) {
                    task.execute(Sql.of(
                            "SELECT fauxdb.allow_arrays(?::oid, ?, ?::name)", table.oid(), refused.index(), writer));
                }
            }
        }
    }

    static Document drop(Call call) {
        Definition dropped = exclusively(call, call.request().namespace(), Schema::drop);
        return new Document("nIndexesWas", dropped.indexes().size())
                .append("ns", dropped.namespace().toString());
    }

    static Document dropDatabase(Call call) {
        String database = Namespace.checkDatabase(call.request().database());
        // Change streams report the end of a database only if its last transaction has dropped a collection.
        List<Catalog.Table> tables = Catalog.list(call.work(), database).stream()
                .sorted(Comparator.comparing(table -> !table.options().containsKey("viewOn")))
                .toList();
        for (int i = 0; i < tables.size(); i++) {
            if (i > 0 && (tables.size() - i) % DROPS_PER_COMMIT == 0) {
                call.work().commit(null);
                call.work().begin();
            }
            exclusively(call, tables.get(i).namespace(), schema -> schema.find() == null ? null : schema.drop());
        }
        Schema.dropIfEmpty(call.work(), database);
        return new Document("dropped", database);
    }

    private static Namespace namespace(String dotted) {
        String[] parts = dotted.split("\\.", 2);
        return new Namespace(parts[0], parts.length < 2 ? "" : parts[1]);
    }

    static Document rename(Call call) {
        Namespace source = namespace(call.fields().string("renameCollection"));
        Namespace target = namespace(call.fields().string("to"));
        if (source.equals(target)) {
            throw Code.IllegalOperation.error("Can't rename a collection to itself");
        }
        exclusively(call, source, Schema::require);
        return exclusively(call, target, schema -> {
            if (schema.find() != null) {
                if (!call.fields().flag("dropTarget", false)) {
                    throw Code.NamespaceExists.error("target namespace exists");
                }
                schema.drop();
            }
            schema.takeOver(source);
            return new Document();
        });
    }

    static Document createIndexes(Call call) {
        return Schema.change(call.work(), call.request().namespace(), schema -> {
            Document reply = new Document("createdCollectionAutomatically", schema.find() == null)
                    .append("numIndexesBefore", schema.ensure().indexes().size());
            Document inherited = new Document("collation", schema.require().collation());
            RestoreOptions.indexes(call.fields())
                    .forEach(given -> schema.createIndex(Index.parse(new Document(inherited).appendAll(given))));
            return reply.append("numIndexesAfter", schema.require().indexes().size());
        });
    }

    static Document dropIndexes(Call call) {
        Object chosen = call.fields().required("index");
        return exclusively(call, call.request().namespace(), schema -> {
            Definition definition = schema.require();
            List<Index> all = definition.indexes();
            for (Object name : chosen.equals("*")
                    ? all.stream().skip(1).map(Index::name).toList()
                    : chosen instanceof List<?> list ? list : List.of(chosen)) {
                Index index = requireIndex(definition, name);
                if (index.isId()) {
                    throw Code.InvalidOptions.error("cannot drop _id index");
                }
                schema.dropIndex(index);
            }
            return new Document("nIndexesWas", all.size());
        });
    }
}
