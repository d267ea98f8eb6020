package org.pgraft.database.config;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;

/**
 * What a member answers about its server. Immutable.
 *
 * @param version the version of the configuration that it has processed
 * @param error why it cannot use that version; empty if it does
 */
record MemberSettings(long version, String error, boolean witness, Map<String, ServerSetting> settings) {
    List<NamedRow> rows() {
        final List<NamedRow> rows = new ArrayList<>(List.of(
                new NamedRow().value("version", version).value("error", error).value("witness", witness)));
        settings.forEach((name, setting) -> rows.add(new NamedRow()
                .value("name", name)
                .text("value", setting.value())
                .value("source", setting.source())
                .text("written", setting.written())
                .text("pending", setting.isPending() ? "true" : "")));
        return rows;
    }

    static MemberSettings of(ByteBuffer response) throws PgraftException {
        final List<Map<String, String>> rows = NamedRow.decodeAll(Responses.require(response));
        if (rows.isEmpty() || !rows.get(0).getOrDefault("version", "").matches("-?\\d{1,18}")) {
            throw PgraftException.malformed("settings of a member");
        }
        final Map<String, ServerSetting> settings = new HashMap<>();
        for (Map<String, String> row : rows.subList(1, rows.size())) {
            settings.put(
                    row.getOrDefault("name", ""),
                    new ServerSetting(
                            row.getOrDefault("value", ""),
                            row.getOrDefault("source", ""),
                            row.getOrDefault("written", ""),
                            row.containsKey("pending") ? ServerSetting.Effect.PENDING : ServerSetting.Effect.RELOAD));
        }
        final Map<String, String> first = rows.get(0);
        return new MemberSettings(
                Long.parseLong(first.get("version")),
                first.getOrDefault("error", ""),
                Boolean.parseBoolean(first.get("witness")),
                settings);
    }

    boolean uses(String name) {
        return !witness || SharedSettings.appliesToWitness(name);
    }

    ServerSetting get(String name) {
        return settings.getOrDefault(name, ServerSetting.MISSING);
    }
}
