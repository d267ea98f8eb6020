package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.harness.Await;
import org.pgraft.shared.postgres.WalEnd;

/** When the data of a server may still be replaced. */
final class ServerRebuildTest {
    @TempDir
    Path data;

    @Test
    void when_a_server_becomes_the_primary_then_no_plan_remains_for_its_next_start() throws Exception {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        final ServerFiles files = new ServerFiles(data);
        Plan.copy("old-1", "new-1").write(files);
        try (ServerRebuild rebuild =
                new ServerRebuild(data, Path.of("/nowhere"), "", (folder, primary, state, progress) -> false)) {
            assertFalse(rebuild.cancel());
            Await.until("the plan is canceled", rebuild::cancel);
            assertFalse(Plan.exists(files));

            rebuild.copy("host=nowhere", Optional.empty(), FailoverState.INITIAL);
            assertFalse(rebuild.cancel(), "a copy is in progress");
            Await.until("the copy has ended", rebuild::cancel);
            assertTrue(rebuild.progress().isEmpty());
        }
    }

    /** Otherwise, the next start of this server could replace data that no other server has. */
    @Test
    void when_a_standby_is_promoted_then_it_is_not_marked_as_a_standby_afterwards() throws Exception {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        final Path mark = data.resolve("pgsql_tmp_pgraft/standby");
        for (int i = 0; i < 300; i++) {
            try (ServerRebuild rebuild =
                    new ServerRebuild(data, Path.of("/nowhere"), "", (folder, primary, state, progress) -> false)) {
                rebuild.following(FailoverState.INITIAL);
                LockSupport.parkNanos(i * 10_000L);
                while (!rebuild.cancel()) {
                    Thread.onSpinWait();
                }
                // as the promotion does
                Files.deleteIfExists(mark);
                while (rebuild.lostCommits(new WalEnd(1, 0), new WalEnd(1, 1)).isEmpty()) {
                    // until all earlier tasks have ended
                    Thread.yield();
                }
                assertFalse(Files.exists(mark));
            }
        }
    }

    @Test
    void when_a_copy_ends_while_the_next_is_ordered_then_its_files_stay_for_the_restart() throws Exception {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        final AtomicInteger copies = new AtomicInteger();
        final BackupSource backup = (folder, primary, state, progress) -> {
            copies.incrementAndGet();
            // It is complete just when the next order arrives.
            while (!Thread.interrupted()) {
                LockSupport.park();
            }
            return true;
        };
        try (ServerRebuild rebuild = new ServerRebuild(data, Path.of("/nowhere"), "", backup)) {
            rebuild.copy("host=n1", Optional.empty(), FailoverState.INITIAL);
            Await.until("the copy has begun", () -> copies.get() == 1);

            Await.until(
                    "the server must restart", () -> rebuild.copy("host=n2", Optional.empty(), FailoverState.INITIAL));

            Await.until("the work has ended", () -> rebuild.progress().isEmpty() || copies.get() > 1);
            assertEquals(1, copies.get(), "another copy deletes the files of the first");
        }
    }
}
