package org.pgraft.consensus.ratis;

import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.pgraft.consensus.ratis.storage.ConfigurationFile;

/**
 * Lets a follower use the latest configuration in its log (Raft paper, section 6). With an earlier one, it would count
 * the wrong votes, and as the next leader it would undo a committed change of the members.
 *
 * <p>Works around Ratis 3.3.1, which forgets configurations that are in the log in three cases:
 *
 * <ul>
 *   <li>Entries replace others. Ratis takes the configurations of the message, and then removes all from the first
 *       replaced entry on.
 *   <li>Entries are sent again. Ratis removes the configurations after them, although their entries remain.
 *   <li>A snapshot arrives late, or from a former leader. Ratis rejects it, but takes its configuration.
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

    /**
     * Returns a part of a snapshot as Ratis must get it. If Ratis will not install the snapshot, the part has no
     * configuration. Otherwise, that becomes durable first, because the node cannot start with a snapshot that has
     * none.
     */
    static InstallSnapshotRequestProto prepare(RaftServer.Division member, InstallSnapshotRequestProto part)
            throws IOException {
        if (!part.hasLastRaftConfigurationLogEntryProto()) {
            return part;
        }
        if (part.getLeaderTerm() < member.getInfo().getCurrentTerm()
                || part.getSnapshotChunk().getTermIndex().getIndex()
                        <= member.getRaftLog().getLastCommittedIndex()) {
            return part.toBuilder().clearLastRaftConfigurationLogEntryProto().build();
        }
        ConfigurationFile.makeDurable(
                member.getRaftStorage().getStorageDir().getCurrentDir().toPath(),
                part.getLastRaftConfigurationLogEntryProto());
        return part;
    }
}
