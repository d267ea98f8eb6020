package org.pgraft.node.settings;

/** Minimum severity of the engine's messages in the server log, in ascending order. */
public enum LogLevel {
    DEBUG,
    /** Elections, membership changes and snapshots. */
    INFO,
    WARNING,
    ERROR
}
