package org.pgraft.fauxdb.session;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.storage.SpillFile;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;
import org.slf4j.LoggerFactory;

/** The rest of a result. It holds a connection until its source is read to the end. All calls need {@link #lock}. */
final class Cursor {
    private static final int BATCH_BYTES = 4 << 20;

    /** Reading this far ahead frees the connection of a small result, whatever the batch size is. */
    private static final int AHEAD_DOCUMENTS = 102;

    private static final int AHEAD_BYTES = 64 << 10;
    private static final long LOCK_STEP_MILLIS = 50;

    final ReentrantLock lock = new ReentrantLock();
    final String namespace;
    final String user;
    /** The connection of the transaction to which the cursor belongs; otherwise null. */
    final Work transaction;

    volatile long usedNanos = System.nanoTime();

    private final Deque<byte[]> ahead = new ArrayDeque<>();
    private Stream<byte[]> stream;
    private Iterator<byte[]> source;
    private volatile Work work;
    /** Its documents precede those that were read ahead. */
    private SpillFile file;

    private MongoServerError failure;

    /** That of the last {@link #spillForOthers}. Only a command for this cursor cancels it. */
    private volatile Cancellation spilling = new Cancellation();

    Cursor(String namespace, String user, Work work, boolean inTransaction, Stream<byte[]> stream) {
        this.namespace = namespace;
        this.user = user;
        this.stream = stream;
        this.work = work;
        transaction = inTransaction ? work : null;
        source = stream.iterator();
        work.retain();
    }

    /** Whether the cursor keeps a connection from other clients. Needs no lock. */
    boolean holdsConnection() {
        return work != null && transaction == null;
    }

    /** Takes the lock for a getMore. If that is canceled meanwhile, it fails, and so does a spill that it waits for. */
    void acquire() {
        Cancellation caller = Cancellation.current();
        try {
            while (!lock.tryLock(LOCK_STEP_MILLIS, TimeUnit.MILLISECONDS)) {
                if (caller.isCanceled()) {
                    spilling.cancel(Code.CursorKilled.error("a getMore for this cursor was interrupted"));
                    Cancellation.check();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    List<Bson.Raw> next(long count) {
        if (failure != null) {
            throw failure;
        }
        List<Bson.Raw> batch = new ArrayList<>();
        long bytes = 0;
        for (int length = nextLength();
                batch.size() < count && length > 0 && (batch.isEmpty() || bytes + length <= BATCH_BYTES);
                length = nextLength()) {
            bytes += length + 16;
            batch.add(new Bson.Raw(file != null ? file.next() : ahead.poll()));
        }
        bytes = ahead.stream().mapToLong(document -> document.length).sum();
        while (ahead.size() < AHEAD_DOCUMENTS && bytes < AHEAD_BYTES && read()) {
            bytes += ahead.peekLast().length;
        }
        usedNanos = System.nanoTime();
        return batch;
    }

    /** The length of the next document; 0 at the end. */
    private int nextLength() {
        int length = file == null ? 0 : file.nextLength();
        if (length > 0) {
            return length;
        }
        closeFile();
        return !ahead.isEmpty() || read() ? ahead.peek().length : 0;
    }

    private boolean read() {
        if (source != null && source.hasNext()) {
            byte[] document = source.next();
            if (document.length > Bson.MAX_SIZE) {
                throw Code.BSONObjectTooLarge.error(
                        "a document of the result has " + document.length + " bytes; the limit is " + Bson.MAX_SIZE);
            }
            return ahead.add(document);
        }
        source = null;
        releaseConnection();
        return false;
    }

    boolean isExhausted() {
        return nextLength() == 0;
    }

    /** Moves the rest of the result to a file. If that fails, the client gets the error with its next batch. */
    void spill() {
        spill(Cancellation.current());
        Cancellation.check();
    }

    /** The same for another command. If that is canceled, it stops between two documents, and the cursor continues. */
    void spillForOthers() {
        Cancellation caller = Cancellation.current();
        spilling = new Cancellation();
        spilling.run(() -> spill(caller));
        Cancellation.check();
    }

    private void spill(Cancellation caller) {
        try {
            file = file == null ? new SpillFile() : file;
            while (!caller.isCanceled() && (!ahead.isEmpty() || read())) {
                file.add(ahead.poll());
            }
        } catch (RuntimeException | Error e) {
            failure = e instanceof SqlFailure sql
                    ? sql.toError()
                    : e instanceof MongoServerError error ? error : Code.QueryPlanKilled.error("cursor failed: " + e);
            close();
        }
    }

    private void releaseConnection() {
        if (work != null) {
            try {
                stream.close();
            } catch (SqlFailure e) {
                LoggerFactory.getLogger(Cursor.class)
                        .debug("could not close a cursor; the end of its transaction does that", e);
            }
            work.close();
            work = null;
            stream = null;
        }
    }

    void close() {
        source = null;
        ahead.clear();
        releaseConnection();
        closeFile();
    }

    private void closeFile() {
        if (file != null) {
            file.close();
            file = null;
        }
    }
}
