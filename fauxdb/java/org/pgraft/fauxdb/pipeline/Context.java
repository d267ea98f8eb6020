package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.query.Selection;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;
import org.pgraft.fauxdb.storage.Work;

/**
 * What the stages of a pipeline work with.
 *
 * @param stageMemory limit for each stage, in bytes
 * @param allowDiskUse whether sorts and groups beyond that limit use temporary files
 * @param views the number of views whose definition this pipeline is part of
 */
public record Context(
        Work work,
        Catalog catalog,
        String database,
        Variables variables,
        long stageMemory,
        boolean allowDiskUse,
        int views) {
    private static final int MAX_VIEWS = 20;

    /** For a pipeline that is only checked, and never runs. */
    public static Context forParsing(String database, Variables variables) {
        return new Context(null, null, database, variables, 0, false, 0);
    }

    Context with(Variables inner) {
        return new Context(work, catalog, database, inner, stageMemory, allowDiskUse, views);
    }

    Memory memory(String stage) {
        return new Memory(stage, stageMemory);
    }

    /** For a stage that can use {@link SortedRuns}. */
    Memory spillingMemory(String stage) {
        return new Memory(stage, stageMemory, allowDiskUse);
    }

    /** A collection of the same database; null if it does not exist or is a view. */
    Collection collection(String name) {
        Definition definition = catalog.definition(work, new Namespace(database, name));
        return definition == null || definition.isView() ? null : catalog.find(work, definition.namespace());
    }

    /** Reads a collection or a view. The caller closes the stream. */
    public Stream<Document> find(String name, Query query) {
        return find(name, query, Selection.ALL);
    }

    /** The same, but fields that are not selected may be missing. */
    public Stream<Document> find(String name, Query query, Selection selection) {
        Definition definition = catalog.definition(work, new Namespace(database, name));
        if (definition == null) {
            return Stream.empty();
        } else if (definition.isView()) {
            return findInView(new Fields("a view", definition.options()), query);
        } else if (!query.sort().collation().isSimple()) {
            return inMemory(find(name, Query.of(query.filter())), query);
        }
        Collection collection = catalog.find(work, definition.namespace());
        return collection == null
                ? Stream.empty()
                : collection.find(query, selection).map(Row::annotated);
    }

    private Stream<Document> findInView(Fields view, Query query) {
        variables.collation().refuse("reading a view");
        if (views >= MAX_VIEWS) {
            throw Code.ViewDepthLimitExceeded.error(
                    "views are nested more than " + MAX_VIEWS + " levels deep, or in a cycle");
        }
        Context inner = new Context(work, catalog, database, variables, stageMemory, allowDiskUse, views + 1);
        return new Pipeline(view.list("pipeline"), inner).followedBy(query).run(view.string("viewOn"));
    }

    /** Applies the sort, the skip and the limit of a query. */
    private Stream<Document> inMemory(Stream<Document> documents, Query query) {
        return Stages.sort(query.sort(), query.end(), this)
                .apply(documents)
                .skip(query.skip())
                .limit(query.limit());
    }
}
