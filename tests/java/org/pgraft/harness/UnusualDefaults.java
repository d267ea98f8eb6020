package org.pgraft.harness;

import java.util.HashMap;
import java.util.Map;

/** Defaults that users can set for their applications. What pgraft does itself must not depend on them. */
public final class UnusualDefaults {
    /** Defaults with which many queries fail, wait or have another result. */
    private static final Map<String, String> SETTINGS = Map.ofEntries(
            Map.entry("backslash_quote", "off"),
            Map.entry("client_min_messages", "log"),
            Map.entry("datestyle", "SQL, DMY"),
            Map.entry("default_transaction_deferrable", "on"),
            Map.entry("default_transaction_isolation", "serializable"),
            Map.entry("default_transaction_read_only", "on"),
            Map.entry("idle_in_transaction_session_timeout", "1ms"),
            Map.entry("idle_session_timeout", "1ms"),
            Map.entry("jit_above_cost", "0"),
            Map.entry("lock_timeout", "1ms"),
            Map.entry("log_duration", "on"),
            Map.entry("row_security", "off"),
            Map.entry("search_path", "missing"),
            Map.entry("session_replication_role", "replica"),
            Map.entry("standard_conforming_strings", "off"),
            Map.entry("statement_timeout", "1ms"),
            Map.entry("temp_tablespaces", "missing"),
            Map.entry("transform_null_equals", "on"));

    private UnusualDefaults() {}

    /** Adds the defaults to other settings. */
    public static Map<String, String> with(Map<String, String> settings) {
        Map<String, String> all = new HashMap<>(SETTINGS);
        all.putAll(settings);
        return all;
    }

    /** Options for the sessions of tests. */
    static String options() {
        return "-c search_path=public -c statement_timeout=0 -c lock_timeout=0 -c idle_session_timeout=0"
                + " -c default_transaction_read_only=off -c role=none"
                + " -c idle_in_transaction_session_timeout=0";
    }
}
