package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.command.Commands.Command;
import org.pgraft.fauxdb.command.Commands.Kind;

/**
 * A command from its arrival to its reply. It can be canceled in each of its waits. Thread-safe; no method blocks by
 * itself.
 */
public final class Operation {
    enum State {
        /** For a thread. */
        QUEUED,
        RUNNING,
        /** For changes, for standbys or for a lock, without a thread. */
        WAITING
    }

    private static final int MAX_NAME = 255;

    final int id;
    final Client client;
    /** Null without a login. */
    final String user;

    final long startNanos = System.nanoTime();
    final Cancellation cancellation = new Cancellation();

    /** Null for an unknown command. */
    private final Command command;

    private volatile Request request;
    private volatile State state = State.QUEUED;

    Operation(int id, Client client, Request request) {
        this.id = id;
        this.client = client;
        this.request = request;
        user = client.user;
        command = Commands.find(request);
        // For a getMore, it is the time to wait for changes.
        if (isShown() && request.body().containsKey("maxTimeMS") && !isGetMore()) {
            limitTime();
        }
    }

    private void limitTime() {
        try {
            long millis = Concerns.maxTime(request);
            if (millis > 0) {
                cancellation.limitTime(millis);
            }
        } catch (MongoServerError invalid) {
            cancellation.cancel(invalid);
        }
    }

    Request request() {
        return request;
    }

    State state() {
        return state;
    }

    /** A login has secrets, and an unknown command such as {@code createUser} can have some. */
    boolean isShown() {
        return command != null && command.kind() != Kind.OPEN;
    }

    private boolean isGetMore() {
        return request.name().equals("getMore");
    }

    /** Whether the command stops when it is canceled. A commit, for example, always runs to its end. */
    private boolean stops() {
        return isShown() && (command.kind() != Kind.SESSION || isGetMore());
    }

    /** Cancels a read, and returns whether it is one. A write continues, because its client need not wait for it. */
    public boolean disconnected() {
        boolean reads = stops() && !Dispatcher.writes(command, request);
        if (reads) {
            cancellation.cancel(Code.ClientDisconnect.error("operation was interrupted: the client has disconnected"));
        }
        return reads;
    }

    /** Completes with the future, which others may share, or when the command is canceled. */
    public CompletableFuture<Void> await(CompletableFuture<Void> ready) {
        if (ready.isDone()) {
            return ready;
        }
        state = State.WAITING;
        CompletableFuture<Void> own = ready.copy();
        cancellation.onCancel(() -> own.complete(null));
        return own;
    }

    /**
     * Queues an attempt for a thread.
     *
     * @param others takes over if the command is canceled in the queue. The attempt then fails without a wait
     */
    public void enqueue(Runnable attempt, ThreadPoolExecutor threads, Executor others) {
        Runnable move = () -> {
            if (stops() && threads.remove(attempt)) {
                others.execute(attempt);
            }
        };
        state = State.QUEUED;
        // Afterwards, this could replace an action of the attempt.
        cancellation.onCancel(move);
        threads.execute(attempt);
        if (cancellation.isCanceled()) {
            move.run();
        }
    }

    /** Runs an attempt in this thread. */
    public void run(Runnable attempt) {
        state = State.RUNNING;
        cancellation.run(attempt);
    }

    /** Lets a cancel of this command stop its {@link Group}. */
    void join(Cancellation group) {
        state = State.RUNNING;
        cancellation.onCancel(() -> group.cancel(cancellation.reason()));
    }

    /**
     * Lets a cancel end the wait for a write concern; the write remains. That wait can take forever, so only the name
     * of the command is kept.
     */
    public void awaitConcern(CompletableFuture<Document> fields) {
        Object target = request.body().get(request.name()) instanceof String name && name.length() <= MAX_NAME
                ? name
                : (Object) 1;
        request = new Request(new Document(request.name(), target).append("$db", database()), Map.of());
        state = State.WAITING;
        cancellation.onCancel(
                () -> fields.complete(new Document("writeConcernError", Replies.describe(cancellation.reason()))));
    }

    /** The request may be invalid. */
    String database() {
        return request.body().get("$db") instanceof String name && name.length() <= MAX_NAME ? name : "";
    }

    /** The database and the collection, as {@code currentOp} shows them. */
    String namespace() {
        Object target = request.body().get(isGetMore() ? "collection" : request.name());
        String general = request.name().equals("aggregate") ? "$cmd.aggregate" : "$cmd";
        return database() + "." + (target instanceof String name && name.length() <= MAX_NAME ? name : general);
    }
}
