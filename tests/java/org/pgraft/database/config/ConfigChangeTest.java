package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.fail;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.ConfigRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.TestStore;

/** The error of a change that times out while a member hangs. */
final class ConfigChangeTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    @TempDir
    Path temporary;

    @Test
    void when_the_leader_is_slow_just_before_the_deadline_then_the_error_names_the_member() throws Exception {
        assertEquals("server \"n2\" has not checked the change", errorIfLeaderIsSilentAfter(Duration.ofSeconds(9)));
    }

    @Test
    void when_the_leader_is_silent_most_of_the_time_then_the_error_names_the_leader() throws Exception {
        assertEquals(Errors.readTimedOut().message(), errorIfLeaderIsSilentAfter(Duration.ofSeconds(1)));
    }

    private String errorIfLeaderIsSilentAfter(Duration silence) throws Exception {
        try (TestStore opened = TestStore.create(temporary.resolve("store"))) {
            ConfigStore store = new ConfigStore(
                    () -> Optional.of(opened.store),
                    deadline -> CompletableFuture.completedFuture(Responses.success()),
                    (entry, timeout) -> fail("the change must not be stored"));
            HangingMember members = new HangingMember(silence);
            ConfigChange change = new ConfigChange(store, members, members::leftNanos);
            ConfigRequest.Change request = new ConfigRequest.Change("ann", -1, -1, Map.of("jit", Optional.of("off")));

            return assertThrows(PgraftException.class, () -> change.run(request, TIMEOUT.toNanos()))
                    .failure()
                    .message();
        }
    }

    /** Each answer of the leader takes one second of simulated time. */
    private static final class HangingMember implements ConfigMembers {
        private final Duration silence;
        private Duration elapsed = Duration.ZERO;

        HangingMember(Duration silence) {
            this.silence = silence;
        }

        long leftNanos() {
            return TIMEOUT.minus(elapsed).toNanos();
        }

        @Override
        public List<Member> all(long timeoutNanos) throws PgraftException {
            if (elapsed.equals(silence)) {
                elapsed = TIMEOUT;
                throw new PgraftException(Errors.readTimedOut());
            }
            elapsed = elapsed.plusSeconds(1);
            return List.of(new Member(2, "n2", true));
        }

        @Override
        public CompletableFuture<ByteBuffer> ask(int node, ByteBuffer question, long timeoutNanos) {
            return new CompletableFuture<>();
        }
    }
}
