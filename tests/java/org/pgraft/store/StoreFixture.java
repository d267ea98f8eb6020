package org.pgraft.store;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Creates a store for each test and closes it afterwards. */
abstract class StoreFixture {
    @TempDir
    Path temp;

    /** The directory of the store. */
    Path directory;

    TestStore store;

    @BeforeEach
    final void create() throws Exception {
        directory = temp.resolve("store");
        store = TestStore.create(directory);
    }

    @AfterEach
    final void close() {
        store.close();
    }

    /** Closes the store if it is open, and opens it again. The log continues in the same term. */
    final void reopen() throws Exception {
        final long term = store.term;
        store.close();
        store = new TestStore(Store.open(directory, 1, TestStore.LIMITS, clean -> {}));
        store.term = term;
    }
}
