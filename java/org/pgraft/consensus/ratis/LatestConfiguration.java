package org.pgraft.consensus.ratis;

import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Lets a follower use the latest configuration in its log (Raft paper, section 6). With an earlier one, it would count
 * the wrong votes, and as the next leader it would undo a committed change of the members.
 *
 * <p>Works around Ratis 3.3.0, which forgets configurations that are in the log in three cases:
 *
 * <ul>
 *   <li>Entries replace others. Ratis takes the configurations of the message, and then removes all from the first
 *       replaced entry on.
 *   <li>Entries are sent again. Ratis removes the configurations after them, although their entries remain.
 *   <li>A former leader sends a part of a snapshot. Ratis rejects it, but takes its configuration.
 * </ul>
 *
 * Remove this class when {@code FollowerConfigurationTest} passes without it.
 *
 * <p>Stateless. As in Ratis, the monitor of the member protects its configuration.
 */
final class LatestConfiguration {
    private LatestConfiguration() {}

    /** Whether Ratis can forget configurations when it gets these entries. It rejects committed ones. */
    static boolean isAtRisk(RaftLog log, AppendEntriesRequestProto message) {
        final long first = message.getEntries(0).getIndex();
        return first < log.getNextIndex() && first > log.getLastCommittedIndex();
    }

    /** Called when Ratis has added the entries of such a message to the log. They need not be on disk yet. */
    static void restore(RaftServer.Division member, AppendEntriesRequestProto message) throws IOException {
        final RaftLog log = member.getRaftLog();
        synchronized (member) {
            final long first = Math.max(
                    message.getEntries(0).getIndex(), member.getRaftConf().getLogEntryIndex() + 1);
            for (long index = first; index < log.getNextIndex(); index++) {
                final LogEntryProto entry = log.get(index);
                if (entry != null && entry.hasConfigurationEntry()) {
                    RatisInternals.addConfiguration(member, entry);
                }
            }
        }
    }

    /** Returns the part of a snapshot, without the configuration if its sender is no longer the leader. */
    static InstallSnapshotRequestProto withoutOutdated(InstallSnapshotRequestProto part, long currentTerm) {
        return part.getLeaderTerm() < currentTerm
                ? part.toBuilder().clearLastRaftConfigurationLogEntryProto().build()
                : part;
    }
}
