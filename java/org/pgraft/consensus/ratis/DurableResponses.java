package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Delays the responses of a follower until the entries that they confirm are on disk, and confirms no entries to a
 * leader that was replaced before they were in the log.
 *
 * <p>Works around Ratis 3.3.1, which confirms two kinds of entries before their fsync. The leader counts them for the
 * majority.
 *
 * <ul>
 *   <li>Entries that the leader sends again after a connection has failed: {@code SegmentedRaftLog.appendImpl} skips
 *       them if they are in its cache, and their first copy may not be on disk yet.
 *   <li>Entries that replace others at the end of the log: {@code SegmentedRaftLogWorker.WriteLogTasks} still has the
 *       index of the last fsync before the others were removed.
 * </ul>
 *
 * If both happen at once, the index of the last fsync is that of the replaced entries until Ratis has removed them from
 * the disk. So no entry is confirmed before that.
 *
 * <p>Ratis also confirms entries that were not yet in the log when this node voted for another leader:
 * {@code RaftServerImpl.appendEntriesAsync} checks the term, releases its lock, and then appends. The old leader would
 * commit entries that the new leader does not have.
 *
 * <p>Found by reading the source. Remove this class when Ratis waits for the disk in both cases, and checks the term
 * again.
 *
 * <p>All entries and snapshots pass here, so this class also calls {@link LatestConfiguration}.
 *
 * <p>Thread-safe. Blocks only while Ratis holds its lock. A delayed response completes on the JVM's thread for delays.
 */
final class DurableResponses implements InvocationHandler {
    private static final long CHECK_MILLIS = 5;
    private static final Executor LATER =
            CompletableFuture.delayedExecutor(CHECK_MILLIS, TimeUnit.MILLISECONDS, Runnable::run);

    /** After this time, the leader has given up the message, and will send the entries again. */
    private static final long WAIT_NANOS_MAX = TimeUnit.SECONDS.toNanos(60);

    private final RaftServer server;

    /**
     * Completes when Ratis has removed all replaced entries from the disk. After an error of the log, the engine
     * restarts.
     */
    private final AtomicReference<CompletableFuture<Void>> replaced =
            new AtomicReference<>(CompletableFuture.completedFuture(null));

    private DurableResponses(RaftServer server) {
        this.server = server;
    }

    /** Returns a server that receives messages for the given one. */
    static RaftServer of(RaftServer server) {
        return (RaftServer) Proxy.newProxyInstance(
                RaftServer.class.getClassLoader(), new Class<?>[] {RaftServer.class}, new DurableResponses(server));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("appendEntriesAsync")) {
            return append((AppendEntriesRequestProto) arguments[0]);
        }
        if (method.getName().equals("installSnapshot")) {
            return install((InstallSnapshotRequestProto) arguments[0]);
        }
        // Otherwise, invoke() looks for its caller on the stack each time.
        method.trySetAccessible();
        try {
            return method.invoke(server, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private InstallSnapshotReplyProto install(InstallSnapshotRequestProto part) throws IOException {
        final RaftServer.Division member = server.getDivision(groupOf(part.getServerRequest()));
        final InstallSnapshotReplyProto response = server.installSnapshot(LatestConfiguration.prepare(member, part));
        if (response.getResult() == InstallSnapshotResult.SUCCESS
                && part.getSnapshotChunk().getDone()) {
            // Ratis has forgotten what it had to do on disk, and continues after the snapshot.
            replaced.set(CompletableFuture.completedFuture(null));
        }
        return response;
    }

    private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto message) throws IOException {
        final CompletableFuture<Void> appended = new CompletableFuture<>();
        if (replacesEntries(message)) {
            replaced.updateAndGet(earlier -> CompletableFuture.allOf(earlier, appended));
        }
        final RaftGroupId group = groupOf(message.getServerRequest());
        final boolean atRisk = message.getEntriesCount() > 0
                && LatestConfiguration.isAtRisk(server.getDivision(group).getRaftLog(), message);
        final CompletableFuture<AppendEntriesReplyProto> answer = server.appendEntriesAsync(message)
                .whenComplete((response, failure) -> {
                    if (failure == null) {
                        appended.complete(null);
                    }
                })
                .thenCompose(response -> {
                    if (response.getResult() != AppendResult.SUCCESS || response.getMatchIndex() < 0) {
                        return CompletableFuture.completedFuture(response);
                    }
                    final long term = currentTerm(group);
                    if (term != message.getLeaderTerm()) {
                        return CompletableFuture.completedFuture(response.toBuilder()
                                .setResult(AppendResult.NOT_LEADER)
                                .setTerm(term)
                                .setMatchIndex(RaftLog.INVALID_LOG_INDEX)
                                .build());
                    }
                    final CompletableFuture<AppendEntriesReplyProto> durable = new CompletableFuture<>();
                    completeWhenDurable(durable, response, group, System.nanoTime());
                    return durable;
                });
        if (atRisk) {
            LatestConfiguration.restore(server.getDivision(group), message);
        }
        return answer;
    }

    /**
     * The current term. Each vote in a later term takes the present entries of the log into account. That needs the
     * lock with which Ratis votes, because it compares the logs before it changes the term.
     */
    private long currentTerm(RaftGroupId group) {
        try {
            final RaftServer.Division member = server.getDivision(group);
            synchronized (member) {
                return member.getInfo().getCurrentTerm();
            }
        } catch (IOException e) {
            throw new UncheckedIOException("the server is closing", e);
        }
    }

    /** Whether this node has other entries at the same positions. Then the last position of both differs too. */
    private boolean replacesEntries(AppendEntriesRequestProto message) throws IOException {
        if (message.getEntriesCount() == 0) {
            return false;
        }
        final RaftLog log =
                server.getDivision(groupOf(message.getServerRequest())).getRaftLog();
        final long first = message.getEntries(0).getIndex();
        final long last = Math.min(first + message.getEntriesCount(), log.getNextIndex()) - 1;
        final TermIndex present = last < first ? null : log.getTermIndex(last);
        return present != null
                && present.getTerm() != message.getEntries((int) (last - first)).getTerm();
    }

    private static RaftGroupId groupOf(RaftRpcRequestProto header) {
        return RaftGroupId.valueOf(header.getRaftGroupId().getId());
    }

    private void completeWhenDurable(
            CompletableFuture<AppendEntriesReplyProto> durable,
            AppendEntriesReplyProto response,
            RaftGroupId group,
            long sinceNanos) {
        try {
            if (replaced.get().isDone()
                    && response.getMatchIndex()
                            <= server.getDivision(group).getRaftLog().getFlushIndex()) {
                durable.complete(response);
            } else if (System.nanoTime() - sinceNanos > WAIT_NANOS_MAX) {
                durable.completeExceptionally(new IOException("the entries are not on disk yet"));
            } else {
                LATER.execute(() -> completeWhenDurable(durable, response, group, sinceNanos));
            }
        } catch (IOException | RuntimeException e) {
            // the server is closing
            durable.completeExceptionally(e);
        }
    }
}
