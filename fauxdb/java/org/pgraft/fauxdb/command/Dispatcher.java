package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import io.prometheus.client.Counter;
import io.prometheus.client.Histogram;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.command.Commands.Command;
import org.pgraft.fauxdb.command.Commands.Kind;
import org.pgraft.fauxdb.session.WriteId;
import org.pgraft.fauxdb.storage.SqlFailure;

/**
 * Executes commands: it checks the login and the role, and provides the transaction or an {@link Execution}.
 * Thread-safe. Calls block, unless {@link #lane} says otherwise.
 */
public final class Dispatcher {
    /** Which threads run a command. Those that wait for a connection must not hold up the commands that free one. */
    public enum Lane {
        IMMEDIATE,
        /** It uses no connection of its user, so it works while all are busy. */
        LOCAL,
        NEEDS_CONNECTION,
        HAS_CONNECTION,
        /** It can wait until another transaction has ended. */
        STARTS_TRANSACTION,
        /** A write that is repeated; see {@link LockWaits}. */
        REPEATS_SHORT_WRITE,
        /** The same for one that can take long, such as a batch that commits only once. */
        REPEATS_LONG_WRITE,
        /** It was canceled in the queue of another lane, and only needs to fail. */
        CANCELED
    }

    /**
     * @param reply also for an error; null to close the connection
     * @param concern if not null, the reply must wait for these additional fields; canceling it ends the wait
     * @param retry if not null, there is no reply yet, and the command needs a further attempt
     */
    public record Result(Document reply, CompletableFuture<Document> concern, Retry retry) {
        static final Result CLOSE = new Result(null, null, null);
    }

    /**
     * The next attempt of a write, after a wait for a lock or after a part.
     *
     * @param ready the attempt must not start before
     */
    public record Retry(Lane lane, CompletableFuture<Void> ready, Supplier<Result> attempt) {}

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
    private final LockWaits lockWaits;

    public Dispatcher(Services services) {
        this.services = services;
        lockWaits = new LockWaits(services.settings());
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
        if ((request.isHello()
                        || request.name().equals("ping")
                        || request.name().equals("killOp"))
                && !services.failPoints().isAnyActive()) {
            return Lane.IMMEDIATE;
        }
        Command command = Commands.find(request);
        if (!request.inTransaction()
                && (command == null || command.kind() == Kind.OPEN || command.kind() == Kind.LOCAL)) {
            return Lane.LOCAL;
        }
        if (request.inTransaction() && Values.isTrue(request.body().get("startTransaction"))) {
            return Lane.STARTS_TRANSACTION;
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

    /** What lasts from one attempt of a command to the next. One thread at a time uses it. */
    private static final class Attempt {
        final Client client;
        final Request request;
        final Start start;
        final BooleanSupplier abandoned;
        boolean first = true;

        /** Whether it also runs if its client has disconnected. */
        boolean continues;

        /** Null unless it is a write outside a transaction. */
        Execution write;

        /** See {@link LockWaits#attempt}. */
        Duration worked;

        /** When the command began, or its last part ended. */
        long progressNanos;

        Attempt(Client client, Request request, Start start, BooleanSupplier abandoned) {
            this.client = client;
            this.request = request;
            this.start = start;
            this.abandoned = abandoned;
            progressNanos = start.nanos;
        }

        /** Null unless the command commits in parts. */
        Parts parts() {
            return write == null ? null : write.parts();
        }
    }

    /** @param abandoned see {@link Task} */
    Result execute(Client client, Request request, BooleanSupplier abandoned) {
        return execute(new Attempt(client, request, start(), abandoned));
    }

    private Result execute(Attempt attempt) {
        Client client = attempt.client;
        Request request = attempt.request;
        Supplier<Document> command = () -> runWithArrays(attempt).append("ok", 1.0);
        Supplier<Document> injected = () -> services.failPoints().around(client, request, command);
        try {
            // After a lost access, the driver connects again, and then reports the failed login.
            Result result = hasLostAccess(client) || (!attempt.continues && attempt.abandoned.getAsBoolean())
                    ? Result.CLOSE
                    : complete(client, request, attempt.start, attempt.first ? injected : command);
            if (attempt.parts() != null) {
                attempt.parts().end(result.reply);
            }
            return result;
        } catch (LockWaits.Blocked blocked) {
            attempt.worked = blocked.worked;
            attempt.continues = attempt.parts() != null && attempt.parts().hasChangedDocuments();
            Duration waited = Duration.ofNanos(System.nanoTime() - attempt.progressNanos);
            boolean oneStep = attempt.write.isSingleWrite() || attempt.parts() != null;
            Lane lane = oneStep && !blocked.isSlow() ? Lane.REPEATS_SHORT_WRITE : Lane.REPEATS_LONG_WRITE;
            return retry(attempt, lane, lockWaits.pause(waited));
        } catch (Parts.Unfinished unfinished) {
            attempt.worked = null;
            attempt.continues = true;
            attempt.progressNanos = System.nanoTime();
            return retry(attempt, Lane.NEEDS_CONNECTION, CompletableFuture.completedFuture(null));
        }
    }

    private Result retry(Attempt attempt, Lane lane, CompletableFuture<Void> ready) {
        attempt.first = false;
        return new Result(null, null, new Retry(lane, ready, () -> execute(attempt)));
    }

    /** Turns the reply or the error of a command into its result. */
    Result complete(Client client, Request request, Start start, Supplier<Document> command) {
        String label = Commands.names().contains(request.name()) ? request.name() : "other";
        boolean watching = Watches.continues(services, client, request);
        Document reply;
        try {
            reply = command.get();
            if (client.isLoggedIn() || !services.settings().authentication()) {
                services.activity().latencies.add(request, System.nanoTime() - start.nanos);
            }
        } catch (LockWaits.Blocked | Parts.Unfinished e) {
            throw e;
        } catch (RuntimeException | Error e) {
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
                waits ? Concerns.awaitWriteConcern(services, request, start.version) : null,
                null);
    }

    static boolean writes(Command command, Request request) {
        return command.kind() == Kind.WRITE || command.kind() == Kind.SCHEMA || Reads.hasOutput(request);
    }

    /** If a unique index refuses its first array, makes it a multikey index and runs the command again. */
    private Document runWithArrays(Attempt attempt) {
        Client client = attempt.client;
        Request request = attempt.request;
        Set<SqlFailure.FirstArray> prepared = new HashSet<>();
        while (true) {
            try {
                return run(attempt);
            } catch (SqlFailure e) {
                if (e.firstArray() == null || !prepared.add(e.firstArray())) {
                    throw e;
                }
                SchemaCommands.allowArrays(services, client.user, e.firstArray());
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
        // An invalid limit must fail before a commit, not in the wait for its write concern.
        Concerns.maxTime(request);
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

    private Document run(Attempt attempt) {
        Client client = attempt.client;
        Request request = attempt.request;
        Command command = Commands.of(request);
        boolean begun = attempt.parts() != null && attempt.parts().hasBegun();
        if (begun && services.monitor().status().version() != attempt.start.version) {
            // A server that is the primary again may have lost the earlier parts.
            throw Code.InterruptedDueToReplStateChange.error("the primary changed during the write");
        }
        Document unsatisfied = admit(client, request, command);
        Document reply;
        try {
            if (request.inTransaction() && !request.name().endsWith("Transaction")) {
                reply = inTransaction(client, request, command);
            } else if (command.kind() == Kind.OPEN || command.kind() == Kind.LOCAL || command.kind() == Kind.SESSION) {
                reply = command.run().apply(new Call(services, client, request, null, false));
            } else if (command.kind() == Kind.SCHEMA || !writes(command, request)) {
                reply = new Execution(services, client, request, command).run();
            } else {
                Cancellation.check();
                if (attempt.write == null) {
                    attempt.write = new Execution(services, client, request, command);
                }
                Execution write = attempt.write;
                reply = lockWaits.attempt(client.user, request, write.isSingleWrite(), attempt.worked, write::run);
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
        return services.transactions().run(id, work -> {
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
}
