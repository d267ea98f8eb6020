package org.pgraft.database.prewarm;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;
import org.pgraft.node.proto.PrewarmProtos.FileBlocksProto;

/**
 * Loads the blocks that the primary has in its buffers now, unless this machine has them in memory. There is one read
 * at a time, so the queue of the disk stays free for replay.
 *
 * <p>Runs on one thread, and ends when that is interrupted.
 */
final class Pass {
    /** The memory for the lists of blocks. They are collected first, because neighbors need only one read. */
    private static final long LIST_BYTES_MAX = 2 << 20;

    private static final int LIST_BYTES_PER_FILE = 200;

    /** Cloud disks count up to this size as one operation. */
    private static final int READ_BYTES_MAX = 256 << 10;

    /** A smaller read counts as one of this size, because disks also limit the number of operations. */
    private static final int READ_BYTES_MIN = 64 << 10;

    /** The last blocks are scattered, and each needs its own read. A switchover does not wait for so few. */
    private static final int ENOUGH_PERCENT = 95;

    private final Path data;
    private final BufferPool pool;
    private final boolean awaited;
    private final LongSupplier rate;
    private final IntConsumer progress;
    private final Map<String, BitSet> files = new TreeMap<>();

    private long listBytes;
    private long wanted;
    private long missing;

    /** How many more of the wanted blocks fit into the memory. */
    private long room;

    /**
     * @param roomBytes how much memory the blocks may take
     * @param awaited whether a switchover waits for this pass, which then ignores the rate
     * @param rate bytes per second
     * @param progress receives how many percent of the blocks that are known so far are in memory
     */
    Pass(Path data, BufferPool pool, long roomBytes, boolean awaited, LongSupplier rate, IntConsumer progress) {
        this.data = data;
        this.pool = pool;
        this.room = roomBytes / pool.blockBytes();
        this.awaited = awaited;
        this.rate = rate;
        this.progress = progress;
    }

    void run(Prewarmer.Members members, int primary) throws IOException, InterruptedException {
        BuffersProto part = BuffersProto.newBuilder().setNext(0).build();
        while (part.hasNext()) {
            part = members.ask(
                    primary,
                    BuffersRequestProto.newBuilder().setFirst(part.getNext()).build());
            for (FileBlocksProto file : part.getFilesList()) {
                pool.path(file).ifPresent(path -> add(path, file));
                if (listBytes > LIST_BYTES_MAX) {
                    loadAll();
                }
            }
        }
        loadAll();
    }

    private void add(String path, FileBlocksProto file) {
        listBytes += files.containsKey(path) ? 0 : LIST_BYTES_PER_FILE;
        final BitSet blocks = files.computeIfAbsent(path, key -> new BitSet());
        final int before = blocks.size();
        for (int i = 0; i < file.getBlocksCount(); i++) {
            blocks.set(Math.floorMod(file.getBlocks(i), pool.segmentBlocks()));
        }
        listBytes += (blocks.size() - before) / Byte.SIZE;
    }

    private void loadAll() throws IOException, InterruptedException {
        forEachFile(this::count);
        report();
        if (!awaited || 100 * (wanted - missing) < ENOUGH_PERCENT * wanted) {
            forEachFile(this::load);
        }
        files.clear();
        listBytes = 0;
    }

    private interface Step {
        void take(CachedFile file, BitSet blocks) throws IOException, InterruptedException;
    }

    private void forEachFile(Step step) throws IOException, InterruptedException {
        files.values().removeIf(BitSet::isEmpty);
        for (Map.Entry<String, BitSet> entry : files.entrySet()) {
            try (CachedFile file = new CachedFile(data.resolve(entry.getKey()), pool.blockBytes())) {
                step.take(file, entry.getValue());
            } catch (NoSuchFileException e) {
                entry.getValue().clear();
            }
        }
    }

    private void count(CachedFile file, BitSet blocks) throws IOException {
        final int all = blocks.cardinality();
        file.keepMissing(blocks);
        wanted += all;
        missing += blocks.cardinality();
        room -= all - blocks.cardinality();
    }

    private void load(CachedFile file, BitSet blocks) throws IOException, InterruptedException {
        int first = blocks.nextSetBit(0);
        while (first >= 0 && room > 0) {
            final BitSet near = blocks.get(first, first + READ_BYTES_MAX / pool.blockBytes());
            // One read also covers the gaps between the blocks, unless that would waste more memory than it uses.
            final int count = 2 * near.cardinality() >= near.length() ? near.length() : near.nextClearBit(0);
            final long bytes = Math.max(READ_BYTES_MIN, (long) count * pool.blockBytes());
            final long dueNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(bytes) / Math.max(1, rate.getAsLong());
            file.load(first, count);
            missing -= near.get(0, count).cardinality();
            room -= count;
            report();
            if (!awaited) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
            }
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            first = blocks.nextSetBit(first + count);
        }
    }

    private void report() {
        if (wanted > 0) {
            progress.accept((int) (100 * (wanted - missing) / wanted));
        }
    }
}
