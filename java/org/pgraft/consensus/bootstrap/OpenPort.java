package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DurableFile;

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
            throw new EngineException(
                    "failover cannot use a cluster that has run without TLS",
                    "Other users of this machine could have stored commands in it. If you trust them, delete the"
                            + " file " + marker + ", and restart the server. Otherwise create a new cluster.");
        }
    }
}
