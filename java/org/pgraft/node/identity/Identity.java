package org.pgraft.node.identity;

import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import org.pgraft.shared.version.Version;

/**
 * The owner of a data directory. A member's votes and acknowledged entries are stored in exactly one directory. A copy,
 * an old copy or an empty directory must not take its place. See {@link IdentityFiles} for storage and checks.
 *
 * @param clusterId name of the cluster, from {@code pgraft.cluster_id}
 * @param nodeId the member's id
 * @param directory random id, created with the directory
 * @param predecessor the node's previous directory, if the node was removed and then added with this one; empty if
 *     there is none
 * @param run the number of the last run that took part with this directory, see {@code Incarnations}; 0 if there was
 *     none. It is written before the other members receive it. A rejected start does not write it, so an old copy stays
 *     recognizable
 * @param member whether the node was ever a member of its cluster
 * @param members the members of the last known configuration, id to host:port, to be contacted at the next start
 * @param peerDirectories the directories that other nodes used in their last handshake, by id; see {@code Handshake}
 * @param removed the last directory of each node whose removal this generation has committed
 * @param version the version of the cluster, as far as this node knows; older versions must not use the directory
 */
public record Identity(
        String clusterId,
        int nodeId,
        UUID directory,
        Optional<UUID> predecessor,
        long run,
        boolean member,
        Map<Integer, String> members,
        Map<Integer, KnownDirectory> peerDirectories,
        Map<Integer, UUID> removed,
        ClusterGeneration generation,
        Version version) {
    public Identity {
        members = Map.copyOf(members);
        peerDirectories = Map.copyOf(peerDirectories);
        removed = Map.copyOf(removed);
    }

    static Identity fresh(String clusterId, int nodeId) {
        return new Identity(
                clusterId,
                nodeId,
                UUID.randomUUID(),
                Optional.empty(),
                0,
                false,
                Map.of(),
                Map.of(),
                Map.of(),
                ClusterGeneration.FIRST,
                Version.V1_0);
    }

    Identity inRun(long begun) {
        return withOwn(predecessor, begun, member, generation, version);
    }

    Identity asMember(Optional<UUID> replaced) {
        return withOwn(replaced.or(() -> predecessor), run, true, generation, version);
    }

    Identity withMembers(Map<Integer, String> current) {
        return withOthers(current, peerDirectories, removed);
    }

    Identity in(ClusterGeneration changed) {
        return withOwn(predecessor, run, member, changed, version);
    }

    Identity in(Version raised) {
        return withOwn(predecessor, run, member, generation, raised);
    }

    Identity withRemoved(Map<Integer, UUID> all) {
        return withOthers(members, peerDirectories, all);
    }

    Identity withPeerDirectory(int node, KnownDirectory known) {
        final Map<Integer, KnownDirectory> all = new TreeMap<>(peerDirectories);
        all.put(node, known);
        return withOthers(members, all, removed);
    }

    private Identity withOwn(
            Optional<UUID> replaced, long begun, boolean joined, ClusterGeneration changed, Version raised) {
        return new Identity(
                clusterId,
                nodeId,
                directory,
                replaced,
                begun,
                joined,
                members,
                peerDirectories,
                removed,
                changed,
                raised);
    }

    private Identity withOthers(
            Map<Integer, String> current, Map<Integer, KnownDirectory> known, Map<Integer, UUID> left) {
        return new Identity(
                clusterId, nodeId, directory, predecessor, run, member, current, known, left, generation, version);
    }
}
