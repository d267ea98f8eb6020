package org.pgraft.tool.doctor;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.shared.health.Finding;
import org.pgraft.shared.postgres.Sharing;

/** Compares the settings of the servers. */
final class SameSettings {
    /** The values of the leader count, which can be a witness. */
    static final List<String> ON_ALL = List.of(
            "pgraft.cluster_id",
            "pgraft.failover",
            "pgraft.election_timeout",
            "pgraft.max_store_size",
            "pgraft.tls_enabled",
            "pgraft.fence_wait",
            "pgraft.failover_on_shutdown");

    /** These matter when another server becomes the primary. */
    static final List<String> WITH_FAILOVER = List.of(
            "pgraft.durability",
            "pgraft.max_failover_lag",
            "pgraft.standby_timeout",
            "pgraft.fence_reads",
            "shared_preload_libraries",
            "archive_mode",
            "archive_command",
            "data_checksums",
            "pgraft.pooler_timeout",
            "pgraft.stop_wait",
            "pgraft.members_file");

    /** The codes in {@code sql/health.sql} whose subjects are settings. */
    private static final String OVERRIDDEN = "setting_overridden";

    private static final String UNEQUAL = "settings_differ";

    private SameSettings() {}

    /** Adds the differences to the findings of the servers, so that each setting is reported once. */
    static void compare(List<Server> servers, List<Finding> findings) {
        final List<Server> withData =
                servers.stream().filter(server -> !server.isWitness()).toList();
        final List<Server> candidates =
                withData.stream().filter(Server::hasFailover).toList();
        final Map<String, List<Finding>> found = new LinkedHashMap<>();
        ON_ALL.forEach(setting -> found.put(setting, differences(setting, servers)));
        found.put("server_version", differences("server_version", withData));
        WITH_FAILOVER.forEach(setting -> found.put(setting, differences(setting, candidates)));
        found.values().removeIf(List::isEmpty);
        findings.forEach(finding -> listed(OVERRIDDEN, finding).forEach(found::remove));
        findings.removeIf(
                finding -> !listed(UNEQUAL, finding).isEmpty() && found.keySet().containsAll(listed(UNEQUAL, finding)));
        found.values().forEach(findings::addAll);
    }

    private static List<String> listed(String code, Finding finding) {
        return code.equals(finding.code()) ? finding.subjects() : List.of();
    }

    private static List<Finding> differences(String setting, List<Server> servers) {
        final List<Server> known = servers.stream()
                .filter(server -> server.settings().containsKey(setting))
                .toList();
        return known.stream()
                .filter(other -> !other.setting(setting).equals(known.get(0).setting(setting)))
                .map(other -> difference(setting, known.get(0), other))
                .toList();
    }

    private static String remedy(String setting) {
        return setting.equals("data_checksums")
                ? "Stop one server at a time, and change it with pg_checksums."
                : "Set it to the same value on all nodes.";
    }

    private static Finding difference(String setting, Server first, Server other) {
        final boolean shareable = first.hasFailover()
                && other.hasFailover()
                && Sharing.of(setting) == Sharing.POSSIBLE
                && !List.of("server_version", "data_checksums").contains(setting);
        return new Finding(
                "settings_must_match",
                null,
                "%s is %s on %s, but %s on %s"
                        .formatted(
                                setting, first.setting(setting), first.title(), other.setting(setting), other.title()),
                Stream.of(other, first)
                        .filter(server -> server.altered().contains(setting))
                        .map(server -> " On " + server.name()
                                + (shareable
                                        ? ", also run ALTER SYSTEM RESET, and reload."
                                        : ", use ALTER SYSTEM, which has set it there."))
                        .collect(Collectors.joining(
                                "", shareable ? "Run pgraft config set " + setting + "=VALUE." : remedy(setting), "")));
    }
}
