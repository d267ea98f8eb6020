package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.Store;

/**
 * Remembers that all users could write to the log of this node. They can store a configuration or a restore there. That
 * does nothing at first, but would run their programs when failover is turned on, even with TLS.
 */
public final class OpenPort {
    private OpenPort() {}

    private static Path marker(Settings settings) {
        return settings.dataDir().resolve("open_port");
    }

    /**
     * Whether the stored configuration may be passed on to another cluster. A node without failover cannot know who has
     * stored it, because that can have happened before it joined.
     */
    public static boolean trustsConfiguration(Settings settings) {
        return settings.failover().enabled() && Files.notExists(marker(settings));
    }

    /**
     * Call it before the peer port opens.
     *
     * @param member whether this node has a log
     * @throws EngineException if failover would use a log that all users could write
     */
    public static void check(Settings settings, boolean member) throws IOException, EngineException {
        final Path marker = marker(settings);
        if (Files.notExists(marker)) {
            if (settings.admitsStrangers()) {
                DurableFile.create(marker, new byte[0]);
                DurableFile.sync(settings.dataDir());
            }
        } else if (settings.allowsInsecure() || (!member && !settings.admitsStrangers())) {
            Files.delete(marker);
        } else if (settings.failover().enabled()) {
            throw distrusted(settings);
        }
    }

    /** Whether this node can have members that have always used TLS, and so would trust what it has stored. */
    public static boolean canMisleadOthers(Settings settings) {
        return settings.tls().mode().acceptsTls() && Files.exists(marker(settings));
    }

    /** Whether a store has records that make a member with failover run programs. */
    public static boolean hasCommands(Store store) {
        return store.configuration().version() != 0 || store.failover().version() != 0;
    }

    /** The error that stops this node until the operator has decided. */
    public static EngineException distrusted(Settings settings) {
        return new EngineException(
                "failover cannot use a cluster that has run without TLS",
                "Other users of this machine could have stored commands in it. If you trust them, delete the" + " file "
                        + marker(settings) + ", and restart the server. Otherwise create a new cluster.");
    }
}
