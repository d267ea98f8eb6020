package org.pgraft.consensus.ratis;

import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.pgraft.store.Store;

/**
 * The batches that the store applies in one transaction: that of an entry that Ratis has passed on, and those of the
 * next entries, if they are committed, too. Ends before an entry without a batch, because Ratis processes it first.
 * Also ends after {@link #NANOS_MAX}, because the results are available only after the transaction.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class CommittedBatches implements Iterator<Store.Entry> {
    static final long NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1);

    private final Optional<RaftLog> log;
    private final BooleanSupplier applying;
    private final LongSupplier nanoTime;
    private final long started;
    private LogEntryProto next;
    private LogEntryProto last;

    /**
     * @param first the entry that Ratis has passed on
     * @param log the log, if it is open
     * @param applying false once a snapshot replaces log entries
     */
    CommittedBatches(LogEntryProto first, Optional<RaftLog> log, BooleanSupplier applying, LongSupplier nanoTime) {
        this.next = first;
        this.log = log;
        this.applying = applying;
        this.nanoTime = nanoTime;
        this.started = nanoTime.getAsLong();
    }

    @Override
    public boolean hasNext() {
        if (next == null) {
            next = log.map(open -> committed(open, last.getIndex() + 1)).orElse(null);
        }
        return next != null;
    }

    /** The entry at an index, if it is committed and contains a batch, and there is time left; otherwise null. */
    private LogEntryProto committed(RaftLog open, long index) {
        if (index > open.getLastCommittedIndex() || nanoTime.getAsLong() - started >= NANOS_MAX) {
            return null;
        }
        try {
            final LogEntryProto entry = open.get(index);
            // Checked last: a snapshot raises the commit index before the log is purged, and the log can contain
            // entries that were never committed.
            return entry != null && entry.hasStateMachineLogEntry() && applying.getAsBoolean() ? entry : null;
        } catch (RaftLogIOException | IllegalStateException e) {
            // The log cannot be read, or is closed. Ratis reads the entry again, and handles the error.
            return null;
        }
    }

    @Override
    public Store.Entry next() {
        if (!hasNext()) {
            throw new NoSuchElementException();
        }
        last = next;
        next = null;
        return new Store.Entry(
                last.getTerm(),
                last.getIndex(),
                last.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
    }

    /** The last entry that was taken. */
    LogEntryProto last() {
        return last;
    }
}
