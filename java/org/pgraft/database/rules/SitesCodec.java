package org.pgraft.database.rules;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.node.proto.FailoverProtos.MemberSiteProto;
import org.pgraft.node.proto.FailoverProtos.PendingMemberProto;
import org.pgraft.node.proto.FailoverProtos.RecoveryProto;
import org.pgraft.node.proto.FailoverProtos.SitesProto;

/**
 * Converts {@link Sites} and {@link PreviousGeneration} to and from their messages in {@code failover.proto}.
 * Stateless.
 */
final class SitesCodec {
    private SitesCodec() {}

    static SitesProto.Builder write(Sites sites) {
        final SitesProto.Builder out =
                SitesProto.newBuilder().setTarget(sites.target()).setWaived(sites.waived());
        new TreeMap<>(sites.names())
                .forEach((node, site) -> out.addMembers(MemberSiteProto.newBuilder()
                        .setNode(node)
                        .setSite(site)
                        .setReadOnly(sites.readOnly().contains(node))));
        return out;
    }

    static Sites read(SitesProto in) {
        final Map<Integer, String> names = new HashMap<>();
        final Set<Integer> readOnly = new HashSet<>();
        for (MemberSiteProto member : in.getMembersList()) {
            names.put(member.getNode(), member.getSite());
            if (member.getReadOnly()) {
                readOnly.add(member.getNode());
            }
        }
        return new Sites(names, readOnly, in.getTarget(), in.getWaived());
    }

    static RecoveryProto.Builder write(PreviousGeneration recovery) {
        final RecoveryProto.Builder out =
                RecoveryProto.newBuilder().setPrevious(recovery.previous()).setEpoch(recovery.epoch());
        new TreeMap<>(recovery.pending())
                .forEach((node, timeline) -> out.addPending(
                        PendingMemberProto.newBuilder().setNode(node).setFirstUntrusted(timeline)));
        return out;
    }

    static PreviousGeneration read(RecoveryProto in) {
        final Map<Integer, Long> pending = new HashMap<>();
        in.getPendingList().forEach(member -> pending.put(member.getNode(), member.getFirstUntrusted()));
        return new PreviousGeneration(in.getPrevious(), in.getEpoch(), pending);
    }
}
