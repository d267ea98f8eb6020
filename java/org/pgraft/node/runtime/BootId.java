package org.pgraft.node.runtime;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** The id that Linux chooses at each start of the machine; see random(4). Any thread. */
public final class BootId {
    private static final Path KERNEL = Path.of("/proc/sys/kernel/random/boot_id");

    private BootId() {}

    /** The id of the running kernel; empty if the system does not show it. */
    public static Optional<String> read() throws IOException {
        return Files.isReadable(KERNEL) ? Optional.of(Files.readString(KERNEL).strip()) : Optional.empty();
    }
}
