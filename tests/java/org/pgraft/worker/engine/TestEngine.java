package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.database.localserver.UnmanagedServer;
import org.pgraft.harness.Ports;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.protocol.WireWriter;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.LeasePublisher;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.shared.os.DirectorySync;

/** An engine without PostgreSQL, with its own leader lease. A test can run several in one process. */
public final class TestEngine implements LeasePublisher {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private final List<Path> directories;
    private final List<String> settings;
    private final AtomicLong leaseTerm = new AtomicLong();
    private final AtomicLong leaseUntil = new AtomicLong();
    private final List<String> events = new CopyOnWriteArrayList<>();
    private DirectorySync sync = DirectorySync.FSYNC;
    private Engine engine;

    public TestEngine(Path root, int node, String... settings) throws IOException {
        final Path pgdata = root.resolve("pgdata" + node);
        Files.createDirectories(pgdata);
        directories = List.of(pgdata, root.resolve("pgdata" + node + ".pgraft"));
        this.settings = new ArrayList<>(List.of(settings));
        this.settings.add("pgdata=" + pgdata);
        this.settings.add("data_dir=" + directories.get(1));
        this.settings.add("max_processes=64");
        this.settings.add("max_store_size=" + (256L << 20));
    }

    /** Distinct ports that are not in use. */
    public static int[] freePorts(int count) {
        return IntStream.generate(Ports::take).limit(count).toArray();
    }

    /** Sets how files are made durable, from the next start on. */
    TestEngine on(DirectorySync disk) {
        sync = disk;
        return this;
    }

    public TestEngine start() throws Exception {
        final Settings parsed = TestSettings.parse(settings);
        engine = new Engine(
                parsed,
                Credentials.load(parsed.tls(), parsed.advertisedHost()),
                new Host(new UnmanagedServer(), this, System::nanoTime, () -> {}, () -> {}, this::reportEvent),
                sync);
        engine.start();
        return this;
    }

    public void stop() {
        engine.stop();
    }

    /**
     * Replaces the node's files with copies, because a failed engine may hold locks on them until this process ends.
     */
    void copyFiles() throws IOException, InterruptedException {
        // The end of a real process also ends a backup or a snapshot. Here it would change the copies.
        engine.threads.shutdown();
        await(
                "the end of the threads that write files",
                () -> engine.threads.saving().isTerminated()
                        && engine.threads.slow().isTerminated());
        for (Path directory : directories) {
            final Path before = directory.resolveSibling(directory.getFileName() + ".before");
            Files.move(directory, before);
            try (Stream<Path> files = Files.walk(before)) {
                for (Path file : (Iterable<Path>) files::iterator) {
                    Files.copy(file, directory.resolve(before.relativize(file)), StandardCopyOption.COPY_ATTRIBUTES);
                }
            }
        }
    }

    public Engine engine() {
        return engine;
    }

    private void reportEvent(EventKind kind, String detail) {
        events.add(kind + " " + detail);
    }

    /** The details of the reported events of one kind. */
    public List<String> events(String kind) {
        return events.stream()
                .filter(line -> line.startsWith(kind + " "))
                .map(line -> line.substring(kind.length() + 1))
                .toList();
    }

    public boolean holdsLease() {
        return System.nanoTime() < leaseUntil.get();
    }

    @Override
    public boolean publish(long term, long expiryNanos) {
        leaseTerm.set(term);
        leaseUntil.set(expiryNanos);
        return true;
    }

    @Override
    public void publishStore(long generation) {}

    @Override
    public void clear(int endedHow) {
        leaseUntil.set(0);
    }

    /** Stores a value and returns the revision. */
    public long put(String key, String value) throws PgraftException {
        final ByteBuffer response = submit(
                new WireWriter().u8(1).u8(1).text(key).text(value).i64(0).u8(0).done());
        return new WireReader(result(response), "put").i64();
    }

    /** The linearizable value of a key, or null. */
    public String get(String key) throws PgraftException {
        final ByteBuffer response = submit(new WireWriter()
                .u8(1)
                .u8(4)
                .text(key)
                .text("")
                .i64(1)
                .i64(0)
                .u8(0)
                .done());
        final WireReader in = new WireReader(result(response), "range");
        in.i64();
        in.i64();
        in.u8();
        if (in.i32() == 0) {
            return null;
        }
        in.bytes();
        return StandardCharsets.UTF_8.decode(in.bytes()).toString();
    }

    /** Creates a cluster. */
    public void init() throws PgraftException {
        call(request(41));
    }

    /** Adds a node on localhost to the cluster. */
    public void addNode(int node, int port) throws PgraftException {
        result(startAddingNode(node, port).join());
    }

    /** Begins to add a node on localhost. The response never comes if this engine stops before. */
    CompletableFuture<ByteBuffer> startAddingNode(int node, int port) {
        return start(request(42).i32(node).text("127.0.0.1").i32(port).done());
    }

    public void removeNode(int node) throws PgraftException {
        call(request(43).i32(node).u8(0));
    }

    /** Takes a snapshot and returns its log index. */
    public long snapshot() throws PgraftException {
        return new WireReader(call(request(50)), "snapshot").i64();
    }

    /** The same with a deadline that has already passed. */
    void snapshotAtOnce() throws PgraftException {
        result(engine.submit(request(50).done(), System.nanoTime()).join());
    }

    /** Sends a request and returns the body of the response. */
    public ByteBuffer call(WireWriter request) throws PgraftException {
        return result(submit(request.done()));
    }

    public static WireWriter request(int op) {
        return new WireWriter().u8(1).u8(op);
    }

    private ByteBuffer submit(ByteBuffer request) {
        return start(request).join();
    }

    private CompletableFuture<ByteBuffer> start(ByteBuffer request) {
        return engine.submit(request, System.nanoTime() + TimeUnit.SECONDS.toNanos(20));
    }

    private static ByteBuffer result(ByteBuffer response) throws PgraftException {
        if (!Responses.isOk(response)) {
            final Failure failure = Responses.failure(response);
            throw new PgraftException(failure);
        }
        return Responses.body(response);
    }

    public static void await(String what, BooleanSupplier condition) throws InterruptedException {
        await(() -> what, condition);
    }

    /** As above. The text is computed after a timeout. */
    static void await(Supplier<String> what, BooleanSupplier condition) throws InterruptedException {
        final long deadline = System.nanoTime() + TIMEOUT_NANOS;
        while (!condition.getAsBoolean()) {
            assertTrue(System.nanoTime() < deadline, () -> "timed out waiting for " + what.get());
            Thread.sleep(20);
        }
    }
}
