package org.pgraft.worker;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.TimeZone;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.worker.shmem.SharedLayout;
import org.pgraft.worker.shmem.SharedMemory;

/**
 * The entry points for the C part of the worker, which calls them through JNI ({@code native/worker/jvm.c}).
 *
 * <p>The worker's main thread calls all methods, with all signals blocked. They return quickly. An uncaught exception
 * restarts the worker.
 */
public final class Worker {
    private static EngineHost host;

    private Worker() {}

    /**
     * Creates the engine and starts it on its own thread.
     *
     * @param shared pgraft's shared memory
     * @param settings {@code name=value} in UTF-8, as written by {@code native/worker/engine_settings.c}
     */
    public static void boot(ByteBuffer shared, byte[][] settings) throws IOException {
        TimeZone.setDefault(new UtcTimeZone());
        deleteLibraries(Path.of(System.getProperty("java.io.tmpdir")));
        final SharedLayout layout = SharedLayout.of(shared);
        host = new EngineHost(new SharedMemory(shared), layout, new NativeCalls());
        host.boot(lines(settings));
        ResidentCode.keep();
    }

    /** Deletes the native libraries that a killed worker has unpacked. */
    private static void deleteLibraries(Path directory) throws IOException {
        for (Path file : DurableFile.list(directory)) {
            if (Files.isRegularFile(file)) {
                Files.delete(file);
            }
        }
    }

    /**
     * Runs one round: takes requests and updates the status.
     *
     * @return a {@code PgraftTick} of {@code native/shmem/shared.h}
     */
    public static int tick() {
        return host.tick().ordinal();
    }

    /**
     * Applies changed settings.
     *
     * @param settings all settings, as in {@link #boot}
     */
    public static void reload(byte[][] settings) {
        host.reload(lines(settings));
    }

    private static List<String> lines(byte[][] settings) {
        return Arrays.stream(settings)
                .map(line -> new String(line, StandardCharsets.UTF_8))
                .toList();
    }

    /** Starts the shutdown. {@link #tick} reports when it is complete. */
    public static void shutdown() {
        host.shutdown();
    }
}
