package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An error caused by a resource limit of the process is reported as such, not as corruption. */
final class ProcessLimitsTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "unable to create native thread: possibly out of memory or process/resource limits reached | ulimit -u",
                "/data/raft-meta: Too many open files                                                      | ulimit -n",
                "Platform constant error code: ENOMEM Cannot allocate memory (12)                          | ulimit -v",
                "Map failed                                                                                | ulimit -v",
            })
    void when_a_limit_was_reached_then_the_hint_names_it(String message, String limit) {
        StoreFailedException thrown =
                new StoreFailedException("the store cannot be opened", new IllegalStateException(message));
        EngineException failure = DiskError.of(thrown, Path.of("/data")).orElseThrow();
        assertTrue(failure.getMessage().endsWith(": " + message), failure.getMessage());
        assertTrue(failure.hint().contains(limit), failure.hint());
        assertEquals(failure.hint(), Errors.file(thrown).hint());
    }

    @Test
    void when_a_file_is_corrupted_then_no_limit_is_named() {
        IOException thrown = new IOException("checksum mismatch", new OutOfMemoryError("Java heap space"));
        assertEquals(Optional.empty(), ProcessLimits.of(thrown));
    }
}
