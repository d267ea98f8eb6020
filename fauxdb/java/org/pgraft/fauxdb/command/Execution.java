package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Duration;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.command.Commands.Command;
import org.pgraft.fauxdb.command.Commands.Kind;
import org.pgraft.fauxdb.session.WriteId;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;

/**
 * Runs a command outside a transaction of its client. It takes a connection, commits, and repeats the command after a
 * concurrent change of the schema. One thread at a time uses an instance.
 */
final class Execution {
    private static final int MAX_ATTEMPTS = 10;

    private final Services services;
    private final Client client;
    private final Request request;
    private final Command command;
    private final boolean singleWrite;

    /** Null unless it is a retryable write. */
    private final WriteId id;

    /** Null unless the command commits in parts. A retryable write cannot: it commits together with its reply. */
    private final Parts parts;

    Execution(Services services, Client client, Request request, Command command) {
        this.services = services;
        this.client = client;
        this.request = request;
        this.command = command;
        singleWrite = command.kind() == Kind.WRITE && Writes.isSingleWrite(request);
        id = command.kind() == Kind.WRITE && request.body().containsKey("txnNumber")
                ? SessionCommands.writeId(client, request)
                : null;
        parts = Writes.hasStatements(request) && !singleWrite && id == null ? new Parts(request) : null;
    }

    /** Null if the command is one transaction. */
    Parts parts() {
        return parts;
    }

    /** Whether the command needs at most one INSERT, UPDATE or DELETE. */
    boolean isSingleWrite() {
        return singleWrite;
    }

    /** Waits for locks without a limit. */
    Document run() {
        return run(null);
    }

    /**
     * @param lockWait the limit for each wait for a lock; null for none
     * @throws LockWaits.Blocked after this limit
     * @throws Parts.Unfinished if a further call must run the next part
     */
    Document run(Duration lockWait) {
        if (id != null) {
            services.transactions().supersede(id);
        }
        try (Work work = services.postgres().open(client.user)) {
            boolean canceledBefore = false;
            for (int attempt = 1; ; attempt++) {
                boolean optimistic = attempt == 1 && singleWrite && Concerns.maxTime(request) == 0;
                long begun = System.nanoTime();
                try {
                    Document reply = attempt(work, optimistic, lockWait);
                    if (reply != null) {
                        return reply;
                    }
                } catch (SqlFailure e) {
                    if (lockWait != null && e.isBlocked()) {
                        throw new LockWaits.Blocked(
                                Duration.ofNanos(System.nanoTime() - begun).minus(lockWait));
                    }
                    // A limit that expires just as the lock is granted can be reported as a cancel request.
                    boolean lateTimeout = lockWait != null && e.isCanceled() && !canceledBefore;
                    canceledBefore |= lateTimeout;
                    boolean again = (e.isConflict() && attempt < MAX_ATTEMPTS)
                            || (optimistic && e.isDocumentError())
                            || lateTimeout;
                    if (e.lostConnection()
                            || (!again && !e.isRepeatedWrite() && (id == null || !e.isDocumentError()))) {
                        throw e;
                    }
                    if (!again) {
                        return earlierReply(work, e.toError());
                    }
                    if (e.isConflict()) {
                        services.catalog().forget();
                    }
                } catch (MongoServerError e) {
                    if (!optimistic) {
                        return earlierReply(work, e);
                    }
                }
                work.rollback();
            }
        }
    }

    /** Returns null if the deferred write has found its document changed. */
    private Document attempt(Work work, boolean optimistic, Duration lockWait) {
        boolean writes = Dispatcher.writes(command, request);
        Call call = new Call(services, client, request, work, optimistic);
        if (parts != null) {
            return parts.run(call, lockWait);
        } else if (optimistic) {
            work.deferWrite();
        } else if (writes) {
            work.begin();
        }
        if (lockWait != null) {
            work.limitLockWait(lockWait);
        }
        Document reply = command.run().apply(call);
        return !writes || work.commit(id == null ? null : id.record(reply)) ? reply : null;
    }

    /**
     * A retried write can fail only because its first attempt has succeeded. The client then gets the reply of that
     * attempt.
     */
    private Document earlierReply(Work work, MongoServerError error) {
        work.rollback();
        Document reply = id == null ? null : Cancellation.ignoring(() -> id.finalReply(work));
        if (reply == null) {
            throw error;
        }
        return reply;
    }
}
