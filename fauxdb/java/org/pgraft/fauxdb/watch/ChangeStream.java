package org.pgraft.fauxdb.watch;

import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.History;
import org.pgraft.fauxdb.storage.History.Change;
import org.pgraft.fauxdb.storage.History.Page;
import org.pgraft.fauxdb.storage.History.Scope;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;
import org.pgraft.fauxdb.storage.Work;
import org.pgraft.fauxdb.watch.Token.Kind;

/**
 * One change stream. Between its commands it holds only a token, and no connection or thread. Thread-safe:
 * {@link #next} runs under the lock of this object, and the other methods never block.
 */
public final class ChangeStream {
    /** Those of the stage {@code $changeStream}. */
    public static final Set<String> OPTIONS =
            Set.of("fullDocument", "resumeAfter", "startAfter", "startAtOperationTime", "allChangesForCluster");

    private static final Set<String> STAGES =
            Set.of("$match", "$project", "$addFields", "$set", "$unset", "$replaceRoot", "$replaceWith", "$redact");
    private static final int BATCH_BYTES = 4 << 20;
    /**
     * An event is larger than its document. Drivers accept a reply that exceeds the size of a document by this much.
     */
    private static final int MAX_EVENT_SIZE = Bson.MAX_SIZE + (16 << 10);

    /** What a stream is for. The stages follow {@code $changeStream}. */
    public record Request(
            String user,
            String database,
            String collection,
            Fields options,
            List<Object> stages,
            Variables variables) {}

    /** @param token where a new stream would continue */
    record Batch(List<Bson.Raw> events, Token token) {}

    final Request request;
    final Scope scope;
    /** The memory that the stream needs, in bytes. */
    final long size;

    volatile long usedNanos = System.nanoTime();
    private final boolean lookUp;
    /** Complete if the history may have something new for this stream. */
    private volatile CompletableFuture<Void> news = CompletableFuture.completedFuture(null);

    private volatile boolean awaited;
    private volatile boolean killed;
    /** Null until the first read, for a stream that starts with the next change. */
    private Token token;

    ChangeStream(Request request) {
        this.request = request;
        Fields options = request.options.allow(OPTIONS);
        boolean cluster = options.flag("allChangesForCluster", false);
        if (cluster != request.database.equals("admin") || (cluster && request.collection != null)) {
            throw Code.InvalidOptions.error(
                    "a change stream on the database 'admin' needs allChangesForCluster, and no other stream can have"
                            + " it");
        }
        scope = cluster
                ? new Scope(null, null)
                : new Scope(Namespace.checkDatabase(request.database), request.collection);
        String fullDocument = options.string("fullDocument", "default");
        if (!fullDocument.matches("default|updateLookup")) {
            throw Code.unsupported("fullDocument: '" + fullDocument + "' in a change stream");
        }
        lookUp = fullDocument.equals("updateLookup");
        token = start(options);
        size = 2048 + Values.memory(request.stages) + Values.memory(options.document());
    }

    private static Token start(Fields options) {
        if (Stream.of("resumeAfter", "startAfter", "startAtOperationTime")
                        .filter(options::has)
                        .count()
                > 1) {
            throw Code.InvalidOptions.error("Only one type of resume option is allowed, but multiple were found.");
        }
        if (options.has("resumeAfter") || options.has("startAfter")) {
            Token given = Token.parse(options.document(options.has("resumeAfter") ? "resumeAfter" : "startAfter"));
            if (given.kind() == Kind.INVALIDATE && options.has("resumeAfter")) {
                throw Code.InvalidResumeToken.error(
                        "resumeAfter cannot continue after the event 'invalidate'; use startAfter");
            }
            return given.kind() == Kind.INVALIDATE ? new Token(given.position(), Kind.CHANGE) : given;
        } else if (options.get("startAtOperationTime") instanceof BsonTimestamp time) {
            return Token.before(time);
        } else if (options.has("startAtOperationTime")) {
            throw Code.TypeMismatch.error("startAtOperationTime must be a timestamp");
        }
        return null;
    }

    String namespace() {
        return request.database + "." + (request.collection == null ? "$cmd.aggregate" : request.collection);
    }

    void wake() {
        news.complete(null);
    }

    /** Completes when the stream is woken, or after the time. */
    CompletableFuture<Void> await(long millis) {
        usedNanos = System.nanoTime();
        awaited = true;
        return news.completeOnTimeout(null, millis, TimeUnit.MILLISECONDS);
    }

    /**
     * Returns whether a command waits for the stream. That command then gets an error after which its driver does not
     * resume.
     */
    boolean kill() {
        killed = true;
        wake();
        return awaited;
    }

    /** Reads the next events, without waiting. After a failure, the stream must not be used again. */
    synchronized Batch next(Work work, Catalog catalog, long count) {
        usedNanos = System.nanoTime();
        awaited = false;
        if (killed) {
            throw Code.CursorKilled.error("the change stream was closed");
        }
        Pipeline pipeline = pipeline(work, catalog);
        // Before the read, so that no later change goes unnoticed.
        CompletableFuture<Void> old = news;
        news = new CompletableFuture<>();
        old.complete(null);
        Page page = History.read(
                work,
                scope,
                token == null ? null : token.position(),
                token != null && token.kind() != Kind.TIME,
                count);
        if (token == null) {
            token = new Token(page.reached(), Kind.CHANGE);
        }
        Iterator<Change> changes = page.changes().iterator();
        List<Bson.Raw> events = new ArrayList<>();
        long bytes = 0;
        while (token.kind() != Kind.INVALIDATE && (token.kind() == Kind.ENDING || changes.hasNext())) {
            Change change = token.kind() == Kind.ENDING ? null : changes.next();
            Token next = change == null
                    ? new Token(token.position(), Kind.INVALIDATE)
                    : new Token(change.position(), ends(change) ? Kind.ENDING : Kind.CHANGE);
            byte[] event = encode(
                    pipeline, next, change == null ? header(next, "invalidate") : event(next, change, work, catalog));
            if (event != null
                    && (events.size() >= count || (!events.isEmpty() && bytes + event.length > BATCH_BYTES))) {
                wake();
                return new Batch(events, token);
            }
            if (event != null) {
                events.add(new Bson.Raw(event));
                bytes += event.length;
            }
            token = next;
        }
        if (token.kind() != Kind.INVALIDATE && page.reached() > token.position()) {
            token = new Token(page.reached(), Kind.CHANGE);
        }
        if (page.hasMore()) {
            wake();
        }
        return new Batch(events, token);
    }

    private Pipeline pipeline(Work work, Catalog catalog) {
        // None of the permitted stages keeps documents in memory.
        Pipeline pipeline = new Pipeline(
                request.stages, new Context(work, catalog, request.database, request.variables, 0, false, 0));
        request.stages.stream()
                .map(stage -> Reshaping.stage(stage).getKey())
                .filter(name -> !STAGES.contains(name))
                .findFirst()
                .ifPresent(name -> {
                    throw Code.IllegalOperation.error(name + " is not permitted in a $changeStream pipeline");
                });
        return pipeline;
    }

    private boolean ends(Change change) {
        return scope.collection() != null
                ? !change.hasDocument()
                : scope.database() != null && change.source().collection() == null;
    }

    private static Document header(Token token, String operation) {
        return new Document("_id", token.toDocument())
                .append("operationType", operation)
                .append("clusterTime", Token.clusterTime(token.position()));
    }

    private Document event(Token id, Change change, Work work, Catalog catalog) {
        Document event = header(id, change.operation()).append("ns", describe(change.source()));
        event.putIfNotNull("to", change.target() == null ? null : describe(change.target()));
        try {
            if (change.hasDocument()) {
                addContents(event, change, work, catalog);
            }
        } catch (Cancellation.Canceled e) {
            throw e;
        } catch (MongoServerError e) {
            // An error would end all streams at this change, also after the document is repaired.
            event.put("fauxdbError", e.getMessageWithoutErrorCode());
        }
        return event;
    }

    private void addContents(Document event, Change change, Work work, Catalog catalog) {
        Document document = change.document();
        event.put("documentKey", new Document("_id", document.get("_id")));
        event.putIfNotNull(
                "updateDescription", change.description() == null ? null : Bson.decode(change.description()));
        if (change.operation().equals("insert") || change.operation().equals("replace")) {
            event.put("fullDocument", document);
        } else if (change.operation().equals("update") && lookUp) {
            event.put("fullDocument", current(change.source(), document.get("_id"), work, catalog));
        }
    }

    private static Document describe(Scope name) {
        Document result = new Document("db", name.database());
        result.putIfNotNull("coll", name.collection());
        return result;
    }

    /** The document as it is now; null if it is gone. */
    private static Document current(Scope source, Object id, Work work, Catalog catalog) {
        Definition definition = catalog.definition(work, new Namespace(source.database(), source.collection()));
        Collection collection =
                definition == null || definition.isView() ? null : catalog.find(work, definition.namespace());
        Query query = new Query(FilterParser.in(Path.ID, Collections.singletonList(id)), Sort.NONE, 0, 1);
        try (Stream<Row> rows = collection == null ? Stream.empty() : collection.find(query)) {
            return rows.findFirst().map(Row::document).orElse(null);
        }
    }

    /** The event as the client gets it; null if the pipeline removes it. */
    private static byte[] encode(Pipeline pipeline, Token id, Document event) {
        Document result = pipeline.run(Stream.of(event)).findFirst().orElse(null);
        if (result != null && !Values.equal(result.get("_id"), id.toDocument())) {
            throw Code.ChangeStreamFatalError.error(
                    "the pipeline of a change stream must not change or remove _id, which is the resume token");
        }
        byte[] encoded = result == null ? null : Bson.encode(result);
        if (encoded != null && encoded.length > MAX_EVENT_SIZE) {
            throw Code.BSONObjectTooLarge.error("a change event has " + encoded.length + " bytes; the limit is "
                    + MAX_EVENT_SIZE + ". Use $project.");
        }
        return encoded;
    }
}
