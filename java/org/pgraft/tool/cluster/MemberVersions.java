package org.pgraft.tool.cluster;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;

/**
 * How far an upgrade of pgraft is.
 *
 * @param cluster the version of the cluster; null if unknown
 * @param running the names of the members by the version with which they have last started, as far as it is known
 */
record MemberVersions(String cluster, Map<String, List<String>> running) {
    static MemberVersions of(Members members) {
        return new MemberVersions(
                members.all().get(0).row().text("cluster_version"),
                members.all().stream()
                        .filter(member -> member.version() != null)
                        .collect(Collectors.groupingBy(
                                MemberStatus::version,
                                TreeMap::new,
                                Collectors.mapping(MemberStatus::name, Collectors.toList()))));
    }

    /**
     * The version that all members run.
     *
     * @throws ToolException if there is none
     */
    String common() {
        if (cluster == null || running.isEmpty()) {
            throw ToolException.notAccepted("this server does not know the versions yet", "Repeat the command.");
        }
        if (running.size() > 1) {
            throw ToolException.failed(
                            "the members run different versions of pgraft",
                            "Install the same version on all machines, and run pgraft restart --pending. Start or"
                                    + " remove members that are down.")
                    .withDetail(String.join("; ", lines()) + ".");
        }
        return running.keySet().iterator().next();
    }

    /** Says nothing unless an upgrade is in progress. */
    void report(Output out) {
        if (running.size() > 1) {
            lines().forEach(out::say);
        } else if (cluster != null) {
            running.keySet().stream()
                    .filter(version -> !version.equals(cluster))
                    .forEach(version -> out.say("all members run pgraft " + version + ", but the cluster has version "
                            + cluster + "; to finish the upgrade, run pgraft confirm-version"));
        }
    }

    private List<String> lines() {
        return running.entrySet().stream()
                .map(each -> "pgraft " + each.getKey() + " runs on " + String.join(", ", each.getValue()))
                .toList();
    }
}
