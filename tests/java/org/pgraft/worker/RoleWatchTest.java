package org.pgraft.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.worker.shmem.TestPages;

/** The last call of a primary that stops. No later call can correct it. */
final class RoleWatchTest {
    @TempDir
    private Path directory;

    private RoleWatch roles;

    @BeforeEach
    void promoteAStandby() throws Exception {
        roles = new RoleWatch(
                TestSettings.parse(List.of(
                        "failover=on",
                        "allow_insecure=on",
                        "name=n2",
                        "data_dir=" + directory,
                        "role_command=printf >>'" + directory + "/calls' '%s:%s\\n'")),
                TestPages.ofPrimary());
        roles.follows("n1");
        roles.check(0);
        assertEquals("primary:n2", awaitCall(0));
    }

    private String awaitCall(int index) throws InterruptedException {
        return Await.value(
                "the command has run",
                () -> Files.readAllLines(directory.resolve("calls")).get(index),
                call -> true);
    }

    @Test
    void when_a_primary_stops_right_after_its_promotion_then_it_does_not_name_its_predecessor() throws Exception {
        roles.stop(0);

        assertEquals("standby:", awaitCall(1));
    }

    @Test
    void when_the_command_cannot_start_at_once_then_the_worker_waits_but_not_forever() throws Exception {
        // A write to a pipe without a reader blocks, as on a disk that hangs.
        Path file = directory.resolve("role_command");
        Files.delete(file);
        assertEquals(0, new ProcessBuilder("mkfifo", file.toString()).start().waitFor());

        long begin = System.nanoTime();
        roles.stop(0);

        assertTrue(System.nanoTime() - begin > TimeUnit.SECONDS.toNanos(2), "the worker has exited too early");
    }
}
