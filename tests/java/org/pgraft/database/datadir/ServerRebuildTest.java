package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.harness.Await;
import org.pgraft.shared.postgres.WalEnd;

/** When the data of a server may still be replaced. */
final class ServerRebuildTest {
    private static final BackupSource NO_BACKUP = (folder, primary, state, progress) -> false;

    @TempDir
    Path data;

    @TempDir
    Path programs;

    private ServerRebuild start(BackupSource backup) throws IOException {
        return new ServerRebuild(data, programs, "", backup, () -> new ServerRebuild.Options(1000, ""));
    }

    private void install(String program, String script) throws IOException {
        assertTrue(Files.writeString(programs.resolve(program), "#!/bin/sh\n" + script)
                .toFile()
                .setExecutable(true));
    }

    /** Returns a copy whose program fails after so many kB. It logs its arguments in the file "calls". */
    private ServerRebuild failCopyAt(int kilobytes) throws IOException {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        install("psql", "case \"$*\" in *pg_tablespace*) echo '1|' ;; *) echo 15 ;; esac");
        install(
                "pg_basebackup",
                "echo \"$*\" >> %s/calls; echo '%d/9000 kB (0%%)'; echo 'pg_basebackup: error: bad page'; exit 1"
                        .formatted(programs, kilobytes));
        return start(NO_BACKUP);
    }

    /** As a round of failover does. Returns what operators see. */
    private static Obstacle continueCopy(ServerRebuild rebuild) {
        rebuild.copy("host=n1", Optional.empty(), FailoverState.INITIAL);
        return rebuild.progress().map(Condition::obstacle).orElse(Obstacle.NONE);
    }

    private List<String> calls() throws IOException {
        return Files.readAllLines(programs.resolve("calls"));
    }

    @Test
    void when_a_copy_fails_three_times_in_the_middle_then_it_stops_with_the_cause_until_a_restart() throws Exception {
        try (ServerRebuild rebuild = failCopyAt(50)) {
            final Obstacle stopped = Await.value(
                    "the attempts end",
                    () -> continueCopy(rebuild),
                    found -> found.cause().contains("not repeated"));

            assertTrue(stopped.cause().endsWith("bad page"), stopped::cause);
            assertTrue(stopped.hint().contains("restart PostgreSQL"), stopped::hint);
            assertEquals(stopped, continueCopy(rebuild));
            assertEquals(3, calls().size());
            assertTrue(calls().get(0).contains("--max-rate=32k"), "the lowest rate that the program accepts");
        }
        try (ServerRebuild restarted = start(NO_BACKUP)) {
            continueCopy(restarted);
            Await.until("there is another attempt", () -> calls().size() > 3);
            Await.until("it has ended", restarted::cancel);
        }
    }

    @Test
    void when_a_copy_fails_before_the_primary_has_sent_files_then_it_is_repeated() throws Exception {
        try (ServerRebuild rebuild = failCopyAt(0)) {
            continueCopy(rebuild);
            Await.until("there is a fourth attempt", () -> calls().size() > 3);
            Await.until("it has ended", rebuild::cancel);
        }
    }

    @Test
    void when_the_primary_is_lost_before_a_copy_then_the_replaced_files_stay() throws Exception {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        install("psql", "echo 'psql: error: no route to host'; exit 2");
        final ServerFiles files = new ServerFiles(data);
        final Path old = Files.createDirectories(files.folder(files.unused(ServerFiles.Kind.OLD, new WalEnd(2, 100))));
        try (ServerRebuild rebuild = start(NO_BACKUP)) {
            rebuild.copy("host=n1", Optional.empty(), new ThreeServers().state);

            Await.until(
                    "the copy has failed",
                    () -> rebuild.progress().orElseThrow().obstacle().cause().contains("no route"));

            assertTrue(Files.exists(old));
            Await.until("it has ended", rebuild::cancel);
        }
    }

    @Test
    void when_a_server_becomes_the_primary_then_no_plan_remains_for_its_next_start() throws Exception {
        Files.writeString(data.resolve("PG_VERSION"), "15\n");
        final ServerFiles files = new ServerFiles(data);
        OfflinePlan.copy("old-1", "new-1").write(files);
        try (ServerRebuild rebuild = start(NO_BACKUP)) {
            assertFalse(rebuild.cancel());
            Await.until("the plan is canceled", rebuild::cancel);
            assertFalse(OfflinePlan.exists(files));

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
            try (ServerRebuild rebuild = start(NO_BACKUP)) {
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
        final CountDownLatch ordered = new CountDownLatch(1);
        final BackupSource backup = (folder, primary, state, progress) -> {
            copies.incrementAndGet();
            // It is complete just when the next order arrives.
            while (!Thread.interrupted()) {
                LockSupport.park();
            }
            // Until the interrupt has returned, it can still close a file that this thread opens.
            ordered.await();
            return true;
        };
        try (ServerRebuild rebuild = start(backup)) {
            rebuild.copy("host=n1", Optional.empty(), FailoverState.INITIAL);
            Await.until("the copy has begun", () -> copies.get() == 1);

            Await.until("the server must restart", () -> {
                rebuild.copy("host=n2", Optional.empty(), FailoverState.INITIAL);
                ordered.countDown();
                return rebuild.isPrepared();
            });

            Await.until("the work has ended", () -> rebuild.progress().isEmpty() || copies.get() > 1);
            assertEquals(1, copies.get(), "another copy deletes the files of the first");
        }
    }
}
