package org.pgraft.worker.http;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.pgraft.database.health.status.FailoverOverview.Now;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.health.Survival;

/** Supplies {@link Survival} with what the engine knows, as {@code pgraft status} does with SQL. Stateless. */
final class StatusVerdict {
    private StatusVerdict() {}

    /** Without a leader the result is unknown, because the other members can have one. */
    static Survival of(EngineStatus status, FailoverSettings settings, Optional<Now> now) {
        if (status.leaderId() == 0 || status.members().isEmpty() || (settings.enabled() && now.isEmpty())) {
            return Survival.UNKNOWN;
        }
        final List<Map<String, String>> servers = now.map(Now::servers).orElse(List.of());
        return Survival.of(
                status.members().stream()
                        .map(member -> member(member, StatusData.server(member, servers), status, settings))
                        .toList(),
                durability(settings));
    }

    /** The value of {@code pgraft.durability}; null without failover. */
    static String durability(FailoverSettings settings) {
        if (!settings.enabled()) {
            return null;
        }
        return settings.strict() ? "strict" : settings.lossMax() == FailoverSettings.NO_LOSS ? "quorum" : "async";
    }

    private static Survival.Member member(
            MemberStatus member, Map<String, String> server, EngineStatus status, FailoverSettings settings) {
        final ServerState state = ServerState.of(server.get("state"));
        final String unreached = status.members().stream()
                .filter(MemberStatus::voter)
                .filter(other -> server.getOrDefault("connections", "").contains("\"" + other.nodeId() + "\":false"))
                .map(StatusData::name)
                .collect(Collectors.joining(", "));
        return new Survival.Member(
                StatusData.name(member),
                member.voter(),
                // The leader has just sent the state. The health can be a few seconds old.
                state == ServerState.UNREACHABLE
                        ? state.word()
                        : member.health().name().toLowerCase(Locale.ROOT),
                server.get("site"),
                server.get("site_state"),
                new Survival.Server(
                        server.get("role"),
                        state == ServerState.UNKNOWN ? null : state.word(),
                        Boolean.parseBoolean(server.get("synchronous")),
                        Long.parseLong(server.getOrDefault("priority", "0")) > 0,
                        Long.parseLong(server.getOrDefault("lag_bytes", "0")) > settings.lossMax(),
                        server.get("restart"),
                        server.get("pause"),
                        server.get("lacks"),
                        unreached.isEmpty() ? null : unreached));
    }
}
