package org.pgraft.worker.engine;

import java.util.Optional;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.store.Store;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The open store, and whether sessions may read it. A store that was rebuilt from snapshot and log may lack entries
 * that this node had already applied. It is hidden from sessions until it has caught up with the leader, so that local
 * reads do not go back in time.
 *
 * <p>Thread-safe. Ratis' threads replace the store.
 */
public final class CurrentStore {
    private static final Logger LOG = LoggerFactory.getLogger(CurrentStore.class);

    private final LeasePublisher publisher;
    private final Runnable wakeWorker;
    private volatile Store store;
    private boolean hidden;

    /**
     * @param publisher receives the store that sessions may read
     * @param wakeWorker called after each change
     */
    public CurrentStore(LeasePublisher publisher, Runnable wakeWorker) {
        this.publisher = publisher;
        this.wakeWorker = wakeWorker;
    }

    /** The store, even if it is hidden from sessions; empty if none is open. */
    public Optional<Store> get() {
        return Optional.ofNullable(store);
    }

    /**
     * The store, unless it is hidden. A hidden one can have old records, for example the directory of a member from
     * before its replacement.
     */
    public synchronized Optional<Store> complete() {
        return hidden ? Optional.empty() : Optional.ofNullable(store);
    }

    /** @param opened the new store, or null if none is open */
    public synchronized void switchTo(Store opened) {
        store = opened;
        publish();
    }

    /** Hides the store from sessions, starting with the next call of {@link #switchTo}. */
    public synchronized void hide() {
        hidden = true;
    }

    /** Shows the store to sessions again. */
    public synchronized void caughtUp() {
        if (hidden) {
            hidden = false;
            LOG.info("the rebuilt store has caught up with the leader");
            publish();
        }
    }

    public synchronized boolean isHidden() {
        return hidden;
    }

    private void publish() {
        publisher.publishStore(hidden || store == null ? 0 : store.generation());
        wakeWorker.run();
    }
}
