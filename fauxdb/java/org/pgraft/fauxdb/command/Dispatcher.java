package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import io.prometheus.client.Counter;
import io.prometheus.client.Histogram;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.command.Commands.Command;
import org.pgraft.fauxdb.command.Commands.Kind;
import org.pgraft.fauxdb.session.WriteId;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;

/**
 * Executes commands: it checks the login and the role, provides the connection and the transaction, and repeats a
 * command after a conflict with another session. Thread-safe. Calls block, unless {@link #lane} says otherwise.
 */
public final class Dispatcher {
    /** Which threads run a command. Those that wait for a connection must not hold up the commands that free one. */
    public enum Lane {
        IMMEDIATE,
        NEEDS_CONNECTION,
        HAS_CONNECTION
    }

    /**
     * @param reply also for an error; null to close the connection
     * @param concern if not null, the reply must wait for these additional fields; canceling it ends the wait
     */
    public record Result(Document reply, CompletableFuture<Document> concern) {}

    private static final int MAX_ATTEMPTS = 10;
    private static final Set<String> BATCH_WRITES = Set.of("insert", "update", "delete");
    private static final Histogram DURATION = Histogram.build(
                    "fauxdb_command_duration_seconds", "Time to execute a command.")
            .labelNames("command")
            .buckets(0.001, 0.01, 0.1, 1, 10)
            .register();
    private static final Counter ERRORS = Counter.build("fauxdb_command_errors_total", "Commands that failed.")
            .labelNames("command")
            .register();

    private final Services services;

    public Dispatcher(Services services) {
        this.services = services;
    }

    /**
     * Completes when a request may be executed. A streaming hello and a change stream wait for news, without a thread.
     * Never blocks.
     */
    public CompletableFuture<Void> ready(Client client, Request request) {
        if (Tailing.continues(services, client, request)) {
            return Tailing.ready(services, client, request);
        }
        return request.isHello() ? services.hello().ready(request.body()) : Watches.ready(services, client, request);
    }

    public Lane lane(Client client, Request request) {
        if ((request.isHello() || request.name().equals("ping"))
                && !services.failPoints().isAnyActive()) {
            return Lane.IMMEDIATE;
        }
        boolean continues = request.inTransaction()
                ? hasIdleTransaction(client, request.body())
                : List.of("getMore", "killCursors", "endSessions").contains(request.name())
                        && !Tailing.continues(services, client, request)
                        && !Watches.continues(services, client, request);
        return continues ? Lane.HAS_CONNECTION : Lane.NEEDS_CONNECTION;
    }

    private boolean hasIdleTransaction(Client client, Document body) {
        return body.get("lsid") instanceof Document session
                && body.get("txnNumber") instanceof Long number
                && services.transactions().isIdle(new WriteId(WriteId.session(client.user, session.get("id")), number));
    }

    /** When a command began, and the version of the server's status at that time. */
    record Start(long nanos, Instant time, long version) {}

    Start start() {
        return new Start(
                System.nanoTime(), Instant.now(), services.monitor().status().version());
    }

    boolean hasLostAccess(Client client) {
        return client.isLoggedIn() && !services.postgres().accounts().isValid(client.account);
    }

    public Result execute(Client client, Request request) {
        if (hasLostAccess(client)) {
            // The driver connects again, and then reports the failed login.
            return new Result(null, null);
        }
        return complete(
                client,
                request,
                start(),
                () -> services.failPoints()
                        .around(
                                client,
                                request,
                                () -> runWithArrays(client, request).append("ok", 1.0)));
    }

    /** Turns the reply or the error of a command into its result. */
    Result complete(Client client, Request request, Start start, Supplier<Document> command) {
        String label = Commands.names().contains(request.name()) ? request.name() : "other";
        boolean watching = Watches.continues(services, client, request);
        Document reply;
        try {
            reply = command.get();
        } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
            ERRORS.labels(label).inc();
            reply = watching ? Replies.streamFailure(e) : Replies.failure(e);
            if (e instanceof SqlFailure failure && failure.lostConnection()) {
                // A driver retries once: here and at once if the version is unchanged, and otherwise on the next
                // primary.
                services.postgres().renew(client.account);
                services.monitor().verify();
                reply.put(
                        "topologyVersion",
                        services.hello().topologyVersion(services.monitor().status()));
            }
        }
        DURATION.labels(label).observe((System.nanoTime() - start.nanos) / 1e9);
        if (reply != null && BATCH_WRITES.contains(label)) {
            client.lastWrite = LastWrite.of(label, reply);
        }
        boolean waits = reply != null
                && request.body().containsKey("writeConcern")
                && reply.get("ok").equals(1.0)
                && !reply.containsKey("writeConcernError")
                && (request.name().equals("commitTransaction")
                        || (!request.inTransaction() && writes(Commands.of(request), request)));
        return new Result(
                reply == null ? null : Replies.complete(request, reply, start.time),
                waits ? Concerns.awaitWriteConcern(services, request, start.version, start.nanos) : null);
    }

    private static boolean writes(Command command, Request request) {
        return command.kind() == Kind.WRITE || command.kind() == Kind.SCHEMA || Reads.hasOutput(request);
    }

    /** If a unique index refuses its first array, makes it a multikey index and runs the command again. */
    private Document runWithArrays(Client client, Request request) {
        Set<SqlFailure.FirstArray> prepared = new HashSet<>();
        while (true) {
            try {
                return run(client, request);
            } catch (SqlFailure e) {
                if (e.firstArray() == null || !prepared.add(e.firstArray())) {
                    throw e;
                }
                SchemaCommands.allowArrays(services, client.user, e.firstArray(), Concerns.maxTime(request));
                if (request.inTransaction()) {
                    throw Code.WriteConflict.error(
                            "a unique index had to be prepared for its first array; retry the transaction");
                }
            }
        }
    }

    /**
     * Fails unless the client may run the command here. Returns the error of a write concern that cannot be met, or
     * null.
     */
    Document admit(Client client, Request request, Command command) {
        if (command.kind() != Kind.OPEN && services.settings().authentication() && !client.isLoggedIn()) {
            throw Code.Unauthorized.error("command " + request.name() + " requires authentication");
        }
        boolean writes = writes(command, request);
        if (writes || request.inTransaction() || command.kind() == Kind.READ) {
            Concerns.checkRole(
                    request,
                    writes || request.inTransaction(),
                    services.monitor().status().role());
        }
        return Concerns.checkWriteConcern(
                request, Math.max(1, services.settings().members().size()));
    }

    private Document run(Client client, Request request) {
        Command command = Commands.of(request);
        Document unsatisfied = admit(client, request, command);
        Document reply;
        try {
            if (request.inTransaction() && !request.name().endsWith("Transaction")) {
                reply = inTransaction(client, request, command);
            } else if (command.kind() == Kind.OPEN || command.kind() == Kind.LOCAL) {
                reply = command.run().apply(new Call(services, client, request, null, false));
            } else {
                reply = withConnection(client, request, command, writes(command, request));
            }
        } finally {
            if (command.kind() == Kind.SCHEMA) {
                services.catalog().forget();
            }
        }
        reply.putIfNotNull("writeConcernError", unsatisfied);
        return reply;
    }

    private Document inTransaction(Client client, Request request, Command command) {
        WriteId id = SessionCommands.writeId(client, request);
        if (request.fields().flag("startTransaction", false)) {
            services.transactions().begin(id, client.user);
        }
        return services.transactions().run(id, Concerns.maxTime(request), work -> {
            try {
                return command.run().apply(new Call(services, client, request, work, false));
            } catch (SqlFailure e) {
                if (e.isConflict()) {
                    services.catalog().forget();
                }
                throw e;
            }
        });
    }

    private Document withConnection(Client client, Request request, Command command, boolean writes) {
        WriteId id = command.kind() == Kind.WRITE && request.body().containsKey("txnNumber")
                ? SessionCommands.writeId(client, request)
                : null;
        if (id != null) {
            services.transactions().supersede(id);
        }
        try (Work work = services.postgres().open(client.user)) {
            for (int attempt = 1; ; attempt++) {
                boolean optimistic = attempt == 1
                        && command.kind() == Kind.WRITE
                        && Writes.isSingleWrite(request)
                        && Concerns.maxTime(request) == 0;
                try {
                    work.limitTime(Concerns.maxTime(request));
                    if (optimistic) {
                        work.deferWrite();
                    } else if (writes) {
                        work.begin();
                    }
                    Document reply = command.run().apply(new Call(services, client, request, work, optimistic));
                    if (!writes || work.commit(id == null ? null : id.record(reply))) {
                        return reply;
                    }
                } catch (SqlFailure e) {
                    boolean again = (e.isConflict() && attempt < MAX_ATTEMPTS) || (optimistic && e.isDocumentError());
                    if (e.lostConnection()
                            || (!again && !e.isRepeatedWrite() && (id == null || !e.isDocumentError()))) {
                        throw e;
                    }
                    if (!again) {
                        return earlierReply(work, id, e.toError());
                    }
                    if (e.isConflict()) {
                        services.catalog().forget();
                    }
                } catch (MongoServerError e) {
                    if (!optimistic) {
                        return earlierReply(work, id, e);
                    }
                }
                work.rollback();
            }
        }
    }

    /**
     * A retried write can fail only because its first attempt has succeeded. The client then gets the reply of that
     * attempt.
     */
    private static Document earlierReply(Work work, WriteId id, MongoServerError error) {
        work.rollback();
        work.limitTime(0);
        Document reply = id == null ? null : id.finalReply(work);
        if (reply == null) {
            throw error;
        }
        return reply;
    }
}
