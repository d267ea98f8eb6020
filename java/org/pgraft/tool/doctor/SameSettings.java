package org.pgraft.tool.doctor;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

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
            "pgraft.maximum_lag",
            "pgraft.standby_timeout",
            "pgraft.fence_reads",
            "shared_preload_libraries",
            "archive_mode",
            "archive_command",
            "data_checksums",
            "pgraft.pooler_timeout");

    private SameSettings() {}

    static List<Finding> compare(List<Server> servers) {
        final List<Server> withData =
                servers.stream().filter(server -> !server.isWitness()).toList();
        final List<Server> candidates =
                withData.stream().filter(Server::hasFailover).toList();
        final List<Finding> found = new ArrayList<>();
        ON_ALL.forEach(setting -> found.addAll(differences(setting, servers)));
        found.addAll(differences("server_version", withData));
        WITH_FAILOVER.forEach(setting -> found.addAll(differences(setting, candidates)));
        return found;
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

    private static Finding difference(String setting, Server first, Server other) {
        return new Finding(
                null,
                "%s is %s on %s, but %s on %s"
                        .formatted(
                                setting, first.setting(setting), first.title(), other.setting(setting), other.title()),
                Stream.of(other, first)
                        .filter(server -> server.altered().contains(setting))
                        .map(server -> " On " + server.name() + ", use ALTER SYSTEM, which has set it there.")
                        .collect(Collectors.joining("", "Set it to the same value on all nodes.", "")));
    }
}
