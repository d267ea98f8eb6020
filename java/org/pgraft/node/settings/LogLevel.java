package org.pgraft.node.settings;

import java.util.Locale;
import org.pgraft.shared.os.ConfigException;

/** Minimum severity of the engine's messages in the server log, in ascending order. */
public enum LogLevel {
    DEBUG,
    /** Elections, membership changes and snapshots. */
    INFO,
    WARNING,
    ERROR;

    static LogLevel parse(String text) throws ConfigException {
        for (LogLevel level : values()) {
            if (level.name().toLowerCase(Locale.ROOT).equals(text)) {
                return level;
            }
        }
        throw new ConfigException(
                "invalid value for parameter \"pgraft.log_level\": \"" + text + "\"",
                "Available values: debug, info, warning, error.");
    }
}
