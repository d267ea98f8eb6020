package org.pgraft.database.config;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Preloads;

/** The values of all settings of this PostgreSQL server, by their names in lower case. Stateless. */
public final class ServerValues {
    private ServerValues() {}

    public static Map<String, String> inUse(Settings settings) {
        return values(ServerSetting.parse(settings.serverSettings()));
    }

    /**
     * Lets another release try to start with the configuration of this server. Blocks.
     *
     * @param data a data directory of that release
     * @throws ConfigException if it would not start
     */
    public static Map<String, String> withRelease(Settings settings, Path postgres, Path data)
            throws ConfigException, IOException, InterruptedException {
        return values(TrialStart.execute(Program.of(settings.trialCommand())
                .arguments(List.of("--trial-program=" + postgres, "--trial-data=" + data))));
    }

    private static Map<String, String> values(Map<String, ServerSetting> settings) {
        final Map<String, String> values = new TreeMap<>();
        settings.forEach((name, setting) -> values.put(name, setting.value()));
        return values;
    }

    /** The libraries that the server has preloaded, without those that a pending restart removes. */
    public static Preloads preloads(Settings settings) {
        if (!settings.failover().enabled()) {
            return Preloads.NONE;
        }
        final ServerSetting setting = ServerSetting.parse(settings.serverSettings())
                .getOrDefault("shared_preload_libraries", ServerSetting.MISSING);
        final Preloads loaded = Preloads.parse(setting.value());
        return setting.isPending() ? loaded.commonWith(Preloads.parse(setting.written())) : loaded;
    }
}
