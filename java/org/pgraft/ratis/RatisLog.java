package org.pgraft.ratis;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.pgraft.command.Batch;
import org.pgraft.command.Failure;
import org.pgraft.command.PgraftException;
import org.pgraft.command.Request;
import org.pgraft.command.Requests;
import org.pgraft.command.Responses;
import org.pgraft.command.SqlState;
import org.pgraft.raft.LogReader;
import org.pgraft.ratis.storage.ClosedLog;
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
    public long applyTo(Store store) throws IOException {
        final long first = store.position().index() + 1;
        final TermIndex last = log.getLastEntryTermIndex();
        if (last == null) {
            return 0;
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
        return Math.max(0, last.getIndex() + 1 - first);
    }

    private static IOException changed() {
        return new IOException("a leader changed the log while it was being read");
    }

    @Override
    public ByteBuffer entry(long index, long appliedIndex) {
        final long first = log.getStartIndex();
        final long last = log.getNextIndex() - 1;
        if (index < first || index > last) {
            return Responses.error(notInLog(index, first, last));
        }
        try {
            final LogEntryProto entry = log.get(index);
            if (entry == null) {
                return Responses.error(notInLog(index, log.getStartIndex(), last));
            }
            final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            write(new DataOutputStream(bytes), entry, log.getLastCommittedIndex(), appliedIndex);
            return Responses.ok(ByteBuffer.wrap(bytes.toByteArray()));
        } catch (IOException e) {
            return Responses.error(unreadable(e));
        }
    }

    @Override
    public ByteBuffer entries(long from, int limit, long appliedIndex) {
        final long first = Math.max(from, log.getStartIndex());
        final long end = Math.min(log.getNextIndex(), first + Math.min(limit, ENTRIES_MAX));
        try {
            final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            final DataOutputStream out = new DataOutputStream(bytes);
            int count = 0;
            for (long index = first; index < end && bytes.size() < LIST_BYTES_MAX / 2; index++) {
                final LogEntryProto entry = log.get(index);
                if (entry == null) {
                    break;
                }
                write(out, entry, log.getLastCommittedIndex(), appliedIndex);
                count++;
            }
            final ByteBuffer body = ByteBuffer.allocate(2 + bytes.size());
            body.putShort((short) count).put(bytes.toByteArray());
            return Responses.ok(body.flip());
        } catch (RaftLogIOException e) {
            return Responses.error(unreadable(e));
        } catch (IOException e) {
            return Responses.error(unreadable(e));
        }
    }

    private static void write(DataOutputStream out, LogEntryProto entry, long committed, long applied)
            throws IOException {
        final Description description = describe(entry);
        out.writeLong(entry.getIndex());
        out.writeLong(entry.getTerm());
        out.writeByte(description.kind());
        out.writeLong(description.timeMillis());
        writeText(out, description.type());
        writeText(out, description.data());
        out.writeByte(entry.getIndex() <= committed ? 1 : 0);
        out.writeByte(entry.getIndex() <= applied ? 1 : 0);
    }

    private static void writeText(DataOutputStream out, String text) throws IOException {
        final byte[] utf8 = text.getBytes(StandardCharsets.UTF_8);
        out.writeInt(utf8.length);
        out.write(utf8);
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
        final StringBuilder text = new StringBuilder();
        for (RaftPeerProto peer : entry.getConfigurationEntry().getPeersList()) {
            text.append(text.length() == 0 ? "" : ",")
                    .append(peer.getId().toStringUtf8())
                    .append('=')
                    .append(peer.getAddress());
        }
        return text.toString();
    }

    private static Description batch(ByteBuffer data) {
        try {
            final Batch batch = Batch.decode(data);
            final List<ByteBuffer> requests = batch.requests();
            if (requests.size() == 1) {
                final Request request = Requests.decode(requests.get(0).duplicate());
                return new Description(1, batch.timeMillis(), request.type(), request.describe());
            }
            final StringBuilder text = new StringBuilder();
            for (ByteBuffer bytes : requests) {
                final Request request = Requests.decode(bytes.duplicate());
                text.append(text.length() == 0 ? "" : "; ")
                        .append(request.type())
                        .append(' ')
                        .append(request.describe());
            }
            return new Description(1, batch.timeMillis(), "batch", text.toString());
        } catch (PgraftException e) {
            return new Description(1, 0, "unreadable", e.getMessage());
        }
    }

    private static Failure notInLog(long index, long first, long last) {
        return new Failure(
                SqlState.BAD_ARGUMENT,
                "log index " + index + " is not in this node's log",
                "The log contains the entries " + first + " to " + last + ".",
                "Older entries are purged when a snapshot contains them. Use an index within this range.");
    }

    private static Failure unreadable(IOException e) {
        return new Failure(
                SqlState.CORRUPTION, "could not read the log", e.getMessage(), "Check the server log for the reason.");
    }
}
