package org.pgraft.database.config;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.pgraft.node.protocol.NamedRow;

/**
 * The rows of {@code pgraft_config()}. Immutable.
 *
 * @param wanted the values of the cluster
 * @param members the answers, by the names of the members
 * @param silent why the other members have not answered
 */
record ConfigView(Map<String, String> wanted, Map<String, MemberSettings> members, Map<String, String> silent) {
    List<NamedRow> rows() {
        final Set<String> names = new TreeSet<>(wanted.keySet());
        members.values()
                .forEach(member -> member.settings().forEach((name, setting) -> {
                    if (isOfInterest(name, setting)) {
                        names.add(name);
                    }
                }));
        final List<String> all = Stream.concat(members.keySet().stream(), silent.keySet().stream())
                .sorted()
                .toList();
        return names.stream()
                .flatMap(name -> all.stream()
                        .filter(member -> !members.containsKey(member)
                                || members.get(member).uses(name))
                        .map(member -> row(name, member)))
                .toList();
    }

    /** Defaults can depend on the machine. */
    private boolean isOfInterest(String name, ServerSetting setting) {
        return setting.isPending()
                || (!setting.source().equals(ServerSetting.DEFAULT)
                        && SharedSettings.canShare(name)
                        && (setting.source().equals(ServerSetting.ALTER_SYSTEM)
                                || setting.differsFrom(null)
                                || isUnequal(name)));
    }

    private boolean isUnequal(String name) {
        return members.values().stream()
                        .filter(member -> member.uses(name))
                        .map(member -> member.get(name).value())
                        .distinct()
                        .count()
                > 1;
    }

    private NamedRow row(String name, String member) {
        final NamedRow row = new NamedRow()
                .value("name", name)
                .value("cluster_value", wanted.get(name))
                .value("member", member);
        if (silent.containsKey(member)) {
            return row.value("error", silent.get(member));
        }
        final ServerSetting setting = members.get(member).get(name);
        final boolean deviates = setting.differsFrom(wanted.get(name));
        final boolean unequal = !wanted.containsKey(name) && SharedSettings.canShare(name) && isUnequal(name);
        return row.value("value", setting.value())
                .value("source", setting.source())
                .value("pending_restart", setting.isPending())
                .value("differs", deviates || unequal)
                .text("error", members.get(member).error());
    }
}
