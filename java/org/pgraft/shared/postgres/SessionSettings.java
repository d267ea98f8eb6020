package org.pgraft.shared.postgres;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The settings that replace the defaults of a database, which its owner chooses, in the sessions of pgraft.
 *
 * <p>The extension applies them itself for workers and members; {@code native/failover/settings/own_settings.c} has the
 * reasons. Other clients send them, because their server can run without pgraft. {@code SessionSettingsTest} compares
 * the lists.
 */
public final class SessionSettings {
    /** Each role can set these in each release. */
    static final List<String> COMMON = List.of(
            "role=none",
            "search_path=pg_catalog,pg_temp",
            "standard_conforming_strings=on",
            "array_nulls=on",
            "client_encoding=SQL_ASCII",
            "local_preload_libraries=",
            "exit_on_error=off",
            "client_min_messages=error",
            "default_transaction_isolation=read committed",
            "default_transaction_read_only=off",
            "default_transaction_deferrable=off",
            "statement_timeout=0",
            "lock_timeout=0",
            "idle_in_transaction_session_timeout=0",
            "idle_session_timeout=0",
            "temp_tablespaces=",
            "max_parallel_workers_per_gather=0",
            "jit=off");

    /** Only a superuser can turn off event triggers, which include those for logins. */
    static final List<String> SINCE_17 = List.of("transaction_timeout=0", "event_triggers=off");

    private SessionSettings() {}

    /**
     * The connection parameter {@code options} for any role and release.
     *
     * @param further more settings, in the form name=value
     */
    public static String options(List<String> further) {
        return Stream.concat(COMMON.stream(), further.stream())
                .map(setting -> "-c " + setting.replace(" ", "\\ "))
                .collect(Collectors.joining(" "));
    }

    /** The same for a superuser, with this major release or a later one. */
    public static String superuserOptions(int release) {
        return options(release >= 17 ? SINCE_17 : List.of());
    }
}
