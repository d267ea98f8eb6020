package org.pgraft.store;

import java.util.concurrent.TimeUnit;

/**
 * Counts the operations on the environment outside the apply thread, so that it is not closed or remapped while one is
 * running. After {@link #close}, new operations are rejected, and the last one to leave runs the close action if it is
 * still pending.
 *
 * <p>Thread-safe. The monitor is held only briefly, except for the action of {@link #runExclusively}.
 */
final class Gate {
    private int active;
    private boolean blocked;
    private boolean closed;
    private Runnable pendingClose;

    /**
     * Starts an operation, after waiting while an exclusive action runs. Returns false after close. Every successful
     * call needs a {@link #leave}.
     */
    synchronized boolean enter() {
        boolean interrupted = false;
        while (blocked && !closed) {
            try {
                wait();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        if (closed) {
            return false;
        }
        active++;
        return true;
    }

    void leave() {
        final Runnable last;
        synchronized (this) {
            active--;
            notifyAll();
            last = active == 0 ? pendingClose : null;
            if (last != null) {
                pendingClose = null;
            }
        }
        if (last != null) {
            last.run();
        }
    }

    /**
     * Runs an action while no operation is active, and blocks new ones meanwhile. Returns false if operations are still
     * active after {@code millis}.
     */
    synchronized boolean runExclusively(long millis, Runnable action) {
        blocked = true;
        try {
            final boolean empty = awaitEmpty(TimeUnit.MILLISECONDS.toNanos(millis));
            if (empty) {
                action.run();
            }
            return empty;
        } finally {
            blocked = false;
            notifyAll();
        }
    }

    /**
     * Rejects new operations and runs an action once no operation is active: on this thread if that happens within
     * {@code millis}, otherwise on the thread that leaves last.
     */
    void close(long millis, Runnable action) {
        synchronized (this) {
            if (closed) {
                return;
            }
            closed = true;
            notifyAll();
            if (!awaitEmpty(TimeUnit.MILLISECONDS.toNanos(millis))) {
                pendingClose = action;
                return;
            }
        }
        action.run();
    }

    private boolean awaitEmpty(long nanos) {
        final long start = System.nanoTime();
        boolean interrupted = false;
        long left = nanos;
        while (active > 0 && left > 0) {
            try {
                TimeUnit.NANOSECONDS.timedWait(this, Math.min(left, TimeUnit.SECONDS.toNanos(1)));
            } catch (InterruptedException e) {
                interrupted = true;
            }
            left = nanos - (System.nanoTime() - start);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return active == 0;
    }
}
