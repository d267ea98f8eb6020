package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.store.TestStore;

/** Who may read a store that is being rebuilt from the log. */
final class CurrentStoreTest {
    @TempDir
    Path temporary;

    /**
     * Otherwise a member that was replaced could not start while another one replays what was before the replacement.
     */
    @Test
    void when_a_store_is_being_rebuilt_then_its_member_records_are_not_used() throws Exception {
        try (TestStore opened = TestStore.create(temporary.resolve("store"))) {
            final CurrentStore current = new CurrentStore(new Sessions(), () -> {});
            current.hide();
            current.switchTo(opened.store);
            assertEquals(Optional.empty(), current.complete());
            assertEquals(Optional.of(opened.store), current.get());

            current.caughtUp();
            assertEquals(Optional.of(opened.store), current.complete());
        }
    }

    private static final class Sessions implements LeasePublisher {
        @Override
        public boolean publish(long term, long expiryNanos) {
            return true;
        }

        @Override
        public void publishStore(long generation) {}

        @Override
        public void clear(int reason) {}
    }
}
