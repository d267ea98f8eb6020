package org.pgraft.fauxdb.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/** Runs programs, and waits for conditions. */
public final class Programs {
    private static final Duration PATIENCE = Duration.ofSeconds(90);

    private Programs() {}

    /** Returns the output of a program, which must succeed. */
    public static String run(List<String> command) {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (process.onExit().join().exitValue() != 0) {
                throw new AssertionError(command + " failed:\n" + output);
            }
            return output.strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Runs a task in so many threads, each with its number, and waits for all of them. */
    public static void inParallel(int threads, IntConsumer task) {
        IntStream.range(0, threads)
                .mapToObj(number ->
                        CompletableFuture.runAsync(() -> task.accept(number), body -> new Thread(body).start()))
                .toList()
                .forEach(CompletableFuture::join);
    }

    /** The path of one of MongoDB's programs, which is installed if necessary. */
    public static String mongoTool(String name) {
        return run(List.of("scripts/mongo_tool", name));
    }

    public static int freePort() {
        try (ServerSocket socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static void await(String what, BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - start > PATIENCE.toNanos()) {
                throw new AssertionError("timed out waiting until " + what);
            }
            // The pauses grow, because conditions take CPU time from the servers that they wait for.
            LockSupport.parkNanos(Math.min(20_000_000 + (System.nanoTime() - start) / 5, 500_000_000));
        }
    }
}
