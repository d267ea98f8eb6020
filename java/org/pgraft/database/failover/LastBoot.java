package org.pgraft.database.failover;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import org.pgraft.node.runtime.BootId;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a restart of the server from one of its machine. The file {@code boot_id} has the id of the kernel under which
 * this node has last known a serving primary. It is not synced, because it is out of date after a power failure anyway.
 *
 * @param differs whether the machine has restarted since then, or that is unknown
 * @param renew records the running kernel; does not block
 */
public record LastBoot(boolean differs, Runnable renew) {
    private static final Logger LOG = LoggerFactory.getLogger(LastBoot.class);

    /** @param directory the pgraft directory */
    public static LastBoot in(Path directory) throws IOException {
        final Optional<String> kernel = BootId.read();
        if (kernel.isEmpty()) {
            return new LastBoot(true, () -> {});
        }
        final Path file = directory.resolve("boot_id");
        final byte[] running = kernel.get().getBytes(StandardCharsets.US_ASCII);
        if (Files.exists(file) && Arrays.equals(Files.readAllBytes(file), running)) {
            return new LastBoot(false, () -> {});
        }
        return new LastBoot(true, () -> EngineThreads.blocking("pgraft-boot-id").execute(() -> write(file, running)));
    }

    private static void write(Path file, byte[] id) {
        try {
            Files.write(file, id);
        } catch (IOException e) {
            LOG.warn("could not write file \"{}\": {}", file, e.toString());
        }
    }
}
