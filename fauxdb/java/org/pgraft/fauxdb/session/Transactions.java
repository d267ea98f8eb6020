package org.pgraft.fauxdb.session;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.storage.Postgres;
import org.pgraft.fauxdb.storage.Work;

/**
 * The open transactions of clients. Each is a transaction of PostgreSQL with REPEATABLE READ, which is snapshot
 * isolation as in MongoDB. Thread-safe; the commands of one transaction run one after the other, under its lock.
 */
public final class Transactions {
    private static final Duration MAX_AGE = Duration.ofSeconds(60);

    private static final class Transaction {
        final ReentrantLock lock = new ReentrantLock();
        final long startNanos = System.nanoTime();
        final WriteId id;
        final String user;
        /** Null after the end. */
        Work work;

        Transaction(WriteId id, String user, Work work) {
            this.id = id;
            this.user = user;
            this.work = work;
        }
    }

    private final Map<String, Transaction> open = new ConcurrentHashMap<>();
    private final Postgres postgres;
    private final Cursors cursors;
    private final TransactionLimit limit;

    public Transactions(Postgres postgres, Cursors cursors, int poolSize, int perUser) {
        limit = new TransactionLimit(poolSize, perUser);
        this.postgres = postgres;
        this.cursors = cursors;
    }

    public int count() {
        return open.size();
    }

    /** Waits while too many transactions are open. */
    public void begin(WriteId id, String user) {
        supersede(id);
        limit.acquire(user);
        try {
            connect(id, user);
        } catch (RuntimeException | Error e) {
            limit.release(user);
            throw e;
        }
    }

    private void connect(WriteId id, String user) {
        Work work = postgres.open(user);
        try {
            work.beginSnapshot();
            // As in MongoDB, a conflict is an error for the driver to retry, not a reason to wait.
            work.limitLockWait(Duration.ofMillis(50));
            if (open.putIfAbsent(id.session(), new Transaction(id, user, work)) != null) {
                throw Code.TransactionTooOld.error(
                        "the session has already started transaction " + id.number() + " or a later one");
            }
        } catch (RuntimeException e) {
            work.close();
            throw e;
        }
    }

    /** Aborts an earlier transaction of the same session. */
    public void supersede(WriteId id) {
        Transaction transaction = open.get(id.session());
        if (transaction != null && transaction.id.number() < id.number()) {
            end(transaction);
        }
    }

    private static MongoServerError missing(WriteId id) {
        return Code.NoSuchTransaction.error("Transaction with { txnNumber: " + id.number() + " } has been aborted.");
    }

    /** Whether the session of a write has an open transaction. */
    public boolean isOpenInSession(WriteId id) {
        return open.containsKey(id.session());
    }

    /** Whether the transaction has a connection and runs no command. */
    public boolean isIdle(WriteId id) {
        Transaction transaction = open.get(id.session());
        return transaction != null && transaction.id.equals(id) && !transaction.lock.isLocked();
    }

    /** Runs a command. Any error aborts the transaction. */
    public Document run(WriteId id, Function<Work, Document> command) {
        Document reply = runIfOpen(id, false, work -> {
            Cancellation.current().limitTime(MAX_AGE.toMillis());
            Cancellation.check();
            return command.apply(work);
        });
        if (reply == null) {
            throw missing(id);
        }
        return reply;
    }

    private Document runIfOpen(WriteId id, boolean last, Function<Work, Document> command) {
        Transaction transaction = open.get(id.session());
        if (transaction == null || !transaction.id.equals(id)) {
            return null;
        }
        Document reply = null;
        transaction.lock.lock();
        try {
            reply = transaction.work == null ? null : command.apply(transaction.work);
            return reply;
        } finally {
            if (last || reply == null || reply.containsKey("writeErrors")) {
                end(transaction);
            }
            transaction.lock.unlock();
        }
    }

    /** Commits. A repeated call reports the outcome of the first, also if that went to the previous primary. */
    public void commit(WriteId id, String user) {
        Document reply = runIfOpen(id, true, work -> {
            cursors.endTransaction(work);
            work.commit(id.record(new Document()));
            return new Document();
        });
        if (reply == null) {
            try (Work work = postgres.open(user)) {
                if (id.finalReply(work) == null) {
                    throw missing(id);
                }
            }
        }
    }

    public void abort(WriteId id) {
        if (runIfOpen(id, true, work -> new Document()) == null) {
            throw missing(id);
        }
    }

    public void endSession(String session) {
        Transaction transaction = open.get(session);
        if (transaction != null) {
            end(transaction);
        }
    }

    public void endAll(String user) {
        open.values().stream()
                .filter(transaction -> Objects.equals(transaction.user, user))
                .forEach(this::end);
    }

    /** Aborts old transactions, except while they run a command. */
    public void expire(long nowNanos) {
        for (Transaction transaction : open.values()) {
            if (nowNanos - transaction.startNanos > MAX_AGE.toNanos() && transaction.lock.tryLock()) {
                try {
                    end(transaction);
                } finally {
                    transaction.lock.unlock();
                }
            }
        }
    }

    private void end(Transaction transaction) {
        transaction.lock.lock();
        try {
            open.remove(transaction.id.session(), transaction);
            if (transaction.work != null) {
                try (Work work = transaction.work) {
                    cursors.endTransaction(work);
                } finally {
                    transaction.work = null;
                    limit.release(transaction.user);
                }
            }
        } finally {
            transaction.lock.unlock();
        }
    }
}
