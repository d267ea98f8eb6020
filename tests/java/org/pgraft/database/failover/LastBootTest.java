package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;

final class LastBootTest {
    @TempDir
    private Path directory;

    @Test
    void when_the_machine_has_restarted_then_that_is_known_until_the_file_is_renewed() throws Exception {
        assertTrue(LastBoot.in(directory).differs());
        Files.writeString(directory.resolve("boot_id"), "an earlier kernel\n");
        assertTrue(LastBoot.in(directory).differs());
        assertTrue(LastBoot.in(directory).differs(), "a second start changes nothing");

        LastBoot.in(directory).renew().run();

        Await.until(
                "the file has the running kernel", () -> !LastBoot.in(directory).differs());
    }
}
