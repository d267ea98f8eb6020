package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.ratis.storage.ClosedLog;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.store.Store;

/** The open log of Ratis. Does not block, except on the disk when it reads entries. */
final class RatisLog implements LogReader {
    /** Maximum number of entries in a response. */
    static final int ENTRIES_MAX = 1000;

    private static final int LIST_BYTES_MAX = 1 << 20;

    private final RaftServer.Division group;
    private final RaftLog log;

    RatisLog(RaftServer.Division group) {
        this.group = group;
        this.log = group.getRaftLog();
    }

    @Override
    public long firstIndex() {
        return log.getStartIndex();
    }

    @Override
    public long lastIndex() {
        return log.getNextIndex() - 1;
    }

    @Override
    public long lastTerm() {
        final TermIndex last = log.getLastEntryTermIndex();
        return last == null ? 0 : last.getTerm();
    }

    @Override
    public long committedIndex() {
        return log.getLastCommittedIndex();
    }

    @Override
    public long flushedIndex() {
        return log.getFlushIndex();
    }

    @Override
    public long appliedTerm() {
        return group.getStateMachine().getLastAppliedTermIndex().getTerm();
    }

    /** Applies the entries up to the last one at the time of the call. */
    @Override
    public void applyTo(Store store) throws IOException {
        final long first = store.position().index() + 1;
        final TermIndex last = log.getLastEntryTermIndex();
        if (last == null) {
            return;
        }
        for (long index = first; index <= last.getIndex(); index++) {
            final LogEntryProto entry = log.get(index);
            if (entry == null) {
                throw changed();
            }
            ClosedLog.apply(entry, store);
        }
        // If the last entry is unchanged, all entries before it are, too (Raft paper, section 5.3: log matching).
        if (!last.equals(log.getTermIndex(last.getIndex())) && last.getIndex() >= first) {
            throw changed();
        }
    }

    private static IOException changed() {
        return new IOException("a leader changed the log while it was being read");
    }

    @Override
    public ByteBuffer entries(long from, int limit, long appliedIndex) {
        final long first = Math.max(from, log.getStartIndex());
        final long end = Math.min(log.getNextIndex(), first + Math.min(limit, ENTRIES_MAX));
        final WireWriter out = Responses.begin();
        final int countAt = out.length();
        int count = 0;
        out.u16(count);
        try {
            for (long index = first; index < end && out.length() < LIST_BYTES_MAX / 2; index++) {
                final LogEntryProto entry = log.get(index);
                if (entry == null) {
                    break;
                }
                row(entry, log.getLastCommittedIndex(), appliedIndex).encode(out);
                count++;
            }
        } catch (RaftLogIOException e) {
            return Responses.error(unreadable(e));
        }
        out.u16At(countAt, count);
        return out.done();
    }

    /** The row of {@code pgraft_log_list()}. */
    private static NamedRow row(LogEntryProto entry, long committed, long applied) {
        final Description description = describe(entry);
        return new NamedRow()
                .value("index", entry.getIndex())
                .value("term", entry.getTerm())
                .value("kind", description.kind())
                .value("type", description.type())
                .value("data", description.data())
                .time("proposed_at", description.timeMillis())
                .value("committed", entry.getIndex() <= committed)
                .value("applied", entry.getIndex() <= applied);
    }

    private record Description(int kind, long timeMillis, String type, String data) {}

    private static Description describe(LogEntryProto entry) {
        return switch (entry.getLogEntryBodyCase()) {
            case CONFIGURATIONENTRY -> new Description(2, 0, "configuration", peers(entry));
            case STATEMACHINELOGENTRY ->
                batch(entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
            default -> new Description(0, 0, "metadata", "");
        };
    }

    private static String peers(LogEntryProto entry) {
        return entry.getConfigurationEntry().getPeersList().stream()
                .map(peer -> peer.getId().toStringUtf8() + "=" + peer.getAddress())
                .collect(Collectors.joining(","));
    }

    private static Description batch(ByteBuffer data) {
        try {
            final Batch batch = Batch.decode(data);
            final List<Request> requests = batch.decodeRequests();
            if (requests.size() == 1) {
                final Request only = requests.get(0);
                return new Description(1, batch.timeMillis(), only.type(), only.describe());
            }
            final String text = requests.stream()
                    .map(request -> request.type() + " " + request.describe())
                    .collect(Collectors.joining("; "));
            return new Description(1, batch.timeMillis(), "batch", text);
        } catch (PgraftException e) {
            return new Description(1, 0, "unreadable", e.getMessage());
        }
    }

    private static Failure unreadable(IOException e) {
        return new Failure(
                SqlState.CORRUPTION, "could not read the log", e.getMessage(), "Check the server log for the reason.");
    }
}
