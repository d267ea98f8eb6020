package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.group.RaftHealth;
import org.pgraft.node.protocol.Responses;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tasks that a running engine repeats. They compact the store, detect a copied data directory, compare the term on disk
 * with the one in memory, clear stale readers, remove incomplete snapshot transfers, and show a rebuilt store to
 * sessions. They also report a slow disk.
 *
 * <p>Runs on the engine's thread for slow work.
 */
record PeriodicTasks(Replica replica, RaftHealth health) {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTasks.class);
    private static final long INTERVAL_MILLIS = 1000;
    private static final long READERS_MILLIS = 60_000;
    private static final long TRANSFERS_MILLIS = 30_000;
    private static final long CATCH_UP_NANOS = TimeUnit.SECONDS.toNanos(10);

    void begin() {
        showStore();
        // One task, because each wake-up of the thread costs more than the checks.
        each(INTERVAL_MILLIS, this::check);
        each(READERS_MILLIS, this::clearStaleReaders);
        each(TRANSFERS_MILLIS, this::removeAbortedTransfers);
    }

    private void each(long millis, Runnable task) {
        replica.parts.threads().slow().scheduleWithFixedDelay(task, millis, millis, TimeUnit.MILLISECONDS);
    }

    private void check() {
        checkStore();
        health.termFailure().ifPresent(this::fail);
        replica.slowDisks.check();
    }

    private void fail(Throwable cause) {
        if (replica.parts.running().getAsBoolean()) {
            replica.parts.failed().accept(cause);
        }
    }

    private void checkStore() {
        final Optional<Store> open = replica.store.get();
        // Reads and copies can also find a corrupted store. Without this check, a leader without writes would keep
        // running.
        open.flatMap(Store::failure).ifPresent(this::fail);
        open.ifPresent(replica.autoCompactor::consider);
        open.ifPresent(found -> replica.autoCompactor.compactByAge(found, replica.clock.nanos()));
        open.map(Store::version).ifPresent(replica.memberRegistration::recordVersion);
        open.flatMap(found -> found.member(replica.self)).ifPresent(replica.memberRegistration::refuseCopies);
    }

    /** A killed session that was reading the store prevents LMDB from reusing the pages it saw. */
    private void clearStaleReaders() {
        final int cleared = replica.store.get().map(Store::clearStaleReaders).orElse(0);
        if (cleared > 0) {
            LOG.info("cleared {} stale readers of the store", cleared);
        }
    }

    /** Repeated incomplete snapshot transfers must not fill the disk. */
    private void removeAbortedTransfers() {
        try {
            health.removeAbortedTransfers(FileTime.fromMillis(System.currentTimeMillis() - TRANSFERS_MILLIS));
        } catch (IOException e) {
            LOG.warn("could not remove an incomplete snapshot transfer: {}", e.toString());
        }
    }

    /**
     * Passes a read barrier, which shows a rebuilt store once it has caught up with the leader. Repeats until that
     * succeeds.
     */
    private void showStore() {
        if (!replica.store.isHidden() || !replica.parts.running().getAsBoolean()) {
            return;
        }
        replica.barrier.pass(replica.clock.nanos() + CATCH_UP_NANOS).thenAccept(response -> {
            if (!Responses.isOk(response) && replica.parts.running().getAsBoolean()) {
                replica.parts.threads().slow().schedule(this::showStore, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            }
        });
    }
}
