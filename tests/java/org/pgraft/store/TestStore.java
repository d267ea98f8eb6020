package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.version.Version;

/** A store with helpers that apply requests as log entries. Each request is one entry unless a test builds a batch. */
public final class TestStore implements AutoCloseable {
    public static final Store.Limits LIMITS = new Store.Limits(1L << 30, 16);
    static final int NODE = 1;
    static final long RUN = 10;

    public final Store store;
    long term = 1;
    private long seq;

    public TestStore(Store store) {
        this.store = store;
        this.seq = store.position().index() + 1;
    }

    public static TestStore create(Path directory) throws IOException {
        Files.createDirectories(directory);
        Tables.create(directory, LIMITS).close();
        return new TestStore(Store.open(directory, 1, LIMITS, clean -> {}));
    }

    /** Changes the tables directly. The store must be closed, or a copy. */
    static void alter(Path directory, BiConsumer<Tables, Txn<ByteBuffer>> change) {
        try (Tables tables = Tables.open(directory, LIMITS)) {
            try (Txn<ByteBuffer> txn = tables.env().txnWrite()) {
                change.accept(tables, txn);
                txn.commit();
            }
            tables.env().sync(true);
        }
    }

    /** Marks a closed store as written by another version. */
    public static void setVersion(Path directory, Version version) {
        alter(directory, (tables, txn) -> {
            final Counters counters = new Counters();
            counters.load(txn, tables.meta());
            counters.set(Counter.VERSION, version.number());
            counters.save(txn, tables.meta());
        });
    }

    /** Overwrites all pages except the first two, which LMDB needs to open the file. Every read then fails. */
    public void corrupt() throws IOException {
        try (FileChannel file = FileChannel.open(store.file(), StandardOpenOption.WRITE)) {
            final long begin = 2 * 4096;
            file.write(ByteBuffer.allocate((int) (file.size() - begin)), begin);
        }
    }

    /** A key in the response of a range. */
    public record Row(String key, String value, long createRevision, long modRevision, long version) {}

    /** The response of a range. */
    public record Page(long revision, long count, boolean more, List<Row> rows) {
        public List<String> keys() {
            return rows.stream().map(Row::key).toList();
        }
    }

    long nextIndex() {
        return store.position().index() + 1;
    }

    Batch batch(ByteBuffer... requests) {
        return new Batch(NODE, RUN, ++seq, 1_700_000_000_000L, List.of(requests));
    }

    /** Applies a batch as the next entry. */
    BatchResult apply(Batch batch) throws StoreFailedException {
        return store.apply(term, nextIndex(), batch.encode()).orElseThrow();
    }

    /** Applies one request and returns the body of its result. */
    public WireReader call(ByteBuffer request) throws Exception {
        return body(apply(batch(request)).responses().get(0));
    }

    public long put(String key, String value) throws Exception {
        return call(Wire.put(key, value)).i64();
    }

    /** Returns the number of deleted keys. */
    long delete(String key, String end) throws Exception {
        final WireReader in = call(Wire.delete(key, end));
        in.i64();
        return in.i64();
    }

    /** Applies one request that must be rejected. Returns the error. As in the engine, it is first decoded. */
    Failure rejected(ByteBuffer request) throws Exception {
        try {
            Requests.decode(request);
        } catch (PgraftException e) {
            return e.failure();
        }
        final ByteBuffer response = apply(batch(request)).responses().get(0);
        assertTrue(!Responses.isOk(response), "the request was not rejected");
        return Responses.failure(response);
    }

    public Page range(String key, String end) throws Exception {
        return range(key, end, 0, 0, 0);
    }

    Page range(String key, String end, long limit, long revision, int flags) throws Exception {
        final WireReader in = body(store.range(Wire.range(key, end, limit, revision, flags)));
        final long newest = in.i64();
        return page(in, newest);
    }

    /** All keys at a revision. */
    List<Row> all(long revision) throws Exception {
        return range("", Wire.ALL, 0, revision, 0).rows();
    }

    /** Reads count, more and keys. */
    static Page page(WireReader in, long revision) throws PgraftException {
        final long count = in.i64();
        final boolean more = in.u8() != 0;
        final int rows = in.i32();
        final List<Row> read = new ArrayList<>();
        for (int i = 0; i < rows; i++) {
            final String key = Wire.text(in.bytes());
            final String value = Wire.text(in.bytes());
            read.add(new Row(key, value, in.i64(), in.i64(), in.i64()));
            in.i64();
        }
        return new Page(revision, count, more, read);
    }

    public long hash() throws Exception {
        return hash(0);
    }

    long hash(long revision) throws Exception {
        final WireReader in = body(store.hash(revision));
        in.i64();
        return in.i64();
    }

    private static WireReader body(ByteBuffer response) throws PgraftException {
        if (!Responses.isOk(response)) {
            throw new PgraftException(Responses.failure(response));
        }
        return new WireReader(Responses.body(response), "response");
    }

    @Override
    public void close() {
        store.close();
    }
}
