package org.pgraft.clusterconfig;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.pgraft.config.ConfigException;
import org.pgraft.config.Settings;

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
        return values(TrialStart.run(settings, postgres, data));
    }

    private static Map<String, String> values(Map<String, ServerSetting> settings) {
        final Map<String, String> values = new TreeMap<>();
        settings.forEach((name, setting) -> values.put(name, setting.value()));
        return values;
    }
}
