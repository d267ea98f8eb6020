package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.harness.Await;
import org.pgraft.shared.postgres.WalEnd;

final class FlushedWalFileTest {
    @Test
    void when_a_power_failure_leaves_an_incomplete_file_then_nothing_is_known(@TempDir Path directory)
            throws Exception {
        final FlushedWal known = FlushedWal.NONE.with(1, new WalEnd(2, 300)).with(2, new WalEnd(2, 200));
        try (FlushedWalFile file = new FlushedWalFile(directory)) {
            assertEquals(FlushedWal.NONE, file.read());
            file.write(known);
            Await.value("the file is written", file::read, known::equals);

            final Path path = directory.resolve("flushed_wal");
            final byte[] complete = Files.readAllBytes(path);
            for (int i = 0; i < complete.length; i++) {
                Files.write(path, Arrays.copyOf(complete, i));
                assertEquals(FlushedWal.NONE, file.read());
                final byte[] changed = complete.clone();
                changed[i] ^= 1;
                Files.write(path, changed);
                assertEquals(FlushedWal.NONE, file.read());
            }
        }
    }
}
