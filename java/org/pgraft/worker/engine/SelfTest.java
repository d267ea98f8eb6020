package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.pgraft.consensus.proposal.LeaderClient;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.store.Store;

/**
 * Implements {@code pgraft_test()}. It checks that the data directory accepts a durable write, that the store is open,
 * and that the leader responds.
 *
 * <p>The file is written on the given executor; nothing else blocks.
 */
record SelfTest(Path directory, Supplier<Optional<Store>> store, LeaderClient leader, Executor slow) {

    /** The response: 1 if all checks passed (1 byte), and a report as text. */
    CompletableFuture<ByteBuffer> run(long deadlineNanos) {
        final CompletableFuture<String> disk = CompletableFuture.supplyAsync(this::disk, slow);
        final CompletableFuture<ByteBuffer> leaderResponse =
                leader.execute(new Request.Barrier().encode(), deadlineNanos, LeaderClient.Policy.read());
        return disk.thenCombine(leaderResponse, (written, answered) -> {
            final String readable = store.get().isPresent() ? "" : "the store is not open";
            final String reached = Responses.isOk(answered) ? "" : "the leader did not respond";
            final boolean passed = written.isEmpty() && readable.isEmpty() && reached.isEmpty();
            final String report = line("directory", written) + line("store", readable) + line("leader", reached);
            return Responses.begin().flag(passed).text(report).done();
        });
    }

    private static String line(String what, String problem) {
        return what + ": " + (problem.isEmpty() ? "ok" : problem) + "\n";
    }

    private String disk() {
        final Path probe = directory.resolve("probe");
        try (FileChannel channel = FileChannel.open(
                probe, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(new byte[] {1}));
            channel.force(true);
            Files.delete(probe);
            return "";
        } catch (IOException e) {
            return "not writable: " + e;
        }
    }
}
