package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.session.Cursors;
import org.pgraft.fauxdb.storage.Capped;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Work;

/**
 * One attempt to execute a command.
 *
 * @param work null for a command that needs no connection
 * @param optimistic whether the write is deferred; an error then ends the attempt, and the next one finds out the
 *     details
 */
record Call(Services services, Client client, Request request, Work work, boolean optimistic) {
    static final int FIRST_BATCH = 101;

    Fields fields() {
        return request.fields();
    }

    /** The variables and the collation for the command, or for one of its statements. */
    Variables variables(Fields statement) {
        Document collation = statement.document("collation");
        Definition definition = collation.isEmpty() ? definition() : null;
        return Variables.at(Instant.now())
                .with(Collation.parse(definition == null ? collation : definition.collation()))
                .let(fields().document("let"), new Document());
    }

    /** The collection or view of the command; null if it does not exist, or if the command names none. */
    Definition definition() {
        return fields().get(request.name()) instanceof String
                ? services.catalog().definition(work, request.namespace())
                : null;
    }

    Context context(Variables variables) {
        return new Context(
                work,
                services.catalog(),
                request.database(),
                variables,
                services.settings().stageMemory(),
                fields().strictFlag("allowDiskUse", true),
                0);
    }

    /** The collection of the command; null if it does not exist. */
    Collection collection() {
        return services.catalog().find(work, request.namespace());
    }

    /** The collection of a write; null if it does not exist and is not to be created. */
    Collection target(boolean create) {
        Collection collection = create ? services.catalog().findOrCreate(work, request.namespace()) : collection();
        return collection == null ? null : collection.validating(!fields().flag("bypassDocumentValidation", false));
    }

    /**
     * Runs a statement so that the command can continue after its failure. An error ends a client's transaction anyway.
     */
    <T> T guarded(Supplier<T> statement) {
        return optimistic || request.inTransaction() ? statement.get() : work.undoOnError(statement);
    }

    /** The query of a command or a statement, without skip and limit. */
    Query query(Fields statement, String filterName, Variables variables) {
        Filter filter = FilterParser.parse(statement.document(filterName), variables);
        Sort sort = Sort.parse(statement.document("sort"), variables.collation());
        if (sort.keys().isEmpty()
                && statement.get("hint") instanceof Document natural
                && natural.containsKey("$natural")
                && definition() != null
                && Capped.isCapped(definition().options())) {
            return new Query(filter, Sort.parse(natural), 0, Query.NO_LIMIT);
        }
        Index hint = hint(statement);
        if (hint == null) {
            return new Query(filter, sort, 0, Query.NO_LIMIT);
        }
        // PostgreSQL chooses the plan, but the result is that of a scan of the index.
        return new Query(
                hint.restrict(filter),
                sort.keys().isEmpty() ? new Sort(hint.keys(), hint.collation()) : sort,
                0,
                Query.NO_LIMIT);
    }

    /** The index that the hint names; null without one. */
    Index hint(Fields statement) {
        Object hint = statement.get("hint");
        if (hint instanceof Document natural
                && natural.get("$natural") instanceof Number direction
                && direction.doubleValue() < 0) {
            throw Code.unsupported("reading in reverse natural order; sort by _id");
        }
        boolean named =
                hint != null && !(hint instanceof Document key && (key.isEmpty() || key.containsKey("$natural")));
        Collection collection = named ? collection() : null;
        if (collection != null && collection.definition().index(hint) == null) {
            throw Code.BadValue.error("hint provided does not correspond to an existing index");
        }
        Index index = collection == null ? null : collection.definition().index(hint);
        return index == null || index.isSearch() ? null : index;
    }

    Cursors.Owner owner() {
        return new Cursors.Owner(client.user, work, request.inTransaction());
    }

    /** For a command that has the option {@code cursor}. */
    long firstBatchSize() {
        return new Fields("cursor", fields().document("cursor"))
                .allow(Set.of("batchSize"))
                .count("batchSize", FIRST_BATCH);
    }

    /** The reply of a command that has the option {@code cursor}. */
    Document cursor(String namespace, Stream<Document> documents) {
        return services.cursors().open(owner(), namespace, documents.map(Bson::encode), firstBatchSize(), false);
    }
}
