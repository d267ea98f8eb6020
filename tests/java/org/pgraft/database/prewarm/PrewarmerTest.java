package org.pgraft.database.prewarm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.jna.Memory;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.harness.Await;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;

/** Node 1 is the primary, and node 2 its standby. The buffers and the clock are those of the test. */
final class PrewarmerTest {
    private static final int BUFFERS = 10_000;
    private static final int DESCRIPTOR_BYTES = 64;

    private final Memory descriptors = new Memory(BUFFERS * DESCRIPTOR_BYTES);
    private final BufferPool pool =
            new BufferPool(Pointer.nativeValue(descriptors), DESCRIPTOR_BYTES, BUFFERS, 8192, 131_072, "PG_15_1");
    private final AtomicLong now = new AtomicLong();
    private final AtomicInteger polls = new AtomicInteger();
    private final AtomicInteger passes = new AtomicInteger();
    private volatile boolean listFails;
    private long wal;
    private Path data;
    private Prewarmer primary;
    private Prewarmer standby;

    @BeforeEach
    void start(@TempDir Path directory) {
        data = directory;
        fill(16_384);
        primary = new Prewarmer(1, data, pool, null, now::get);
        standby = new Prewarmer(2, data, pool, this::ask, now::get);
        primary.setRate(1 << 20);
        standby.setRate(1 << 20);
    }

    private BuffersProto ask(int node, BuffersRequestProto request) throws IOException {
        if (!request.hasFirst()) {
            polls.incrementAndGet();
        } else if (listFails) {
            throw new IOException("reset");
        } else if (request.getFirst() == 0) {
            passes.incrementAndGet();
        }
        return primary.answer(2, request);
    }

    private void fill(int relation) {
        for (int buffer = 0; buffer < BUFFERS; buffer++) {
            descriptors.write((long) buffer * DESCRIPTOR_BYTES, new int[] {1663, 5, relation, 0, buffer}, 0, 5);
        }
    }

    private void awaitThreePolls() throws InterruptedException {
        int wanted = polls.get() + 3;
        Await.until("the standby has asked", () -> {
            now.addAndGet(TimeUnit.SECONDS.toNanos(3));
            standby.round(1, 0, 1, wal);
            return polls.get() >= wanted;
        });
    }

    @Test
    void when_the_buffers_do_not_change_then_the_blocks_are_checked_only_rarely() throws Exception {
        awaitThreePolls();
        assertEquals(1, passes.get());
        assertEquals(Optional.empty(), standby.percent(), "this standby has none of the files");

        now.addAndGet(Prewarmer.RECHECK_NANOS);
        awaitThreePolls();
        assertEquals(2, passes.get());

        fill(20_000);
        awaitThreePolls();
        assertTrue(passes.get() > 2);
    }

    @Test
    void when_the_standby_writes_wal_then_it_checks_the_same_blocks_again() throws Exception {
        awaitThreePolls();
        wal += Prewarmer.RECHECK_WAL_BYTES - 1;
        awaitThreePolls();
        assertEquals(1, passes.get());

        wal++;
        awaitThreePolls();
        assertEquals(2, passes.get());
    }

    @ParameterizedTest
    @CsvSource({"1000000, false", "0, false", "1000000, true"})
    void when_the_target_has_loaded_the_blocks_or_cannot_then_the_switchover_waits_no_longer(long rate, boolean fails)
            throws Exception {
        standby.setRate(rate);
        listFails = fails;
        primary.round(0, 2, 5, wal);
        assertTrue(primary.awaits(2));

        standby.round(1, 2, 5, wal);
        Await.until("the switchover may begin", () -> !primary.awaits(2));

        primary.round(0, 0, 6, wal);
        primary.round(0, 2, 7, wal);
        assertTrue(primary.awaits(2), "another order needs another check");
        now.addAndGet(Prewarmer.SWITCHOVER_NANOS);
        assertFalse(primary.awaits(2));
    }

    @Test
    void when_the_switchover_no_longer_waits_then_the_target_ends_its_pass_without_pauses() throws Exception {
        final CountDownLatch interrupted = new CountDownLatch(1);
        final Prewarmer.Members slow = (node, request) -> {
            try {
                Thread.sleep(request.hasFirst() ? Long.MAX_VALUE : 0);
            } catch (InterruptedException e) {
                interrupted.countDown();
                throw e;
            }
            return ask(node, request);
        };
        try (Prewarmer target = new Prewarmer(2, data, pool, slow, now::get)) {
            target.setRate(1);
            target.round(1, 2, 5, wal);
            Await.until("the pass has begun", () -> polls.get() > 0);

            now.addAndGet(Prewarmer.SWITCHOVER_NANOS);
            target.round(1, 2, 5, wal);

            Await.until("the pass has ended", () -> interrupted.getCount() == 0);
        }
    }

    /** At the rate of this test, the regular pass would wait for days after its first read. */
    @ParameterizedTest
    @CsvSource({"0, true", "28, true", "31, false"})
    void when_a_switchover_waits_then_the_target_reads_without_pauses_unless_few_blocks_are_missing(
            int cachedParts, boolean complete) throws Exception {
        // Linux can cache a file in parts of this size.
        final int partBytes = 2 << 20;
        final Path table = Files.createDirectories(data.resolve("base/5")).resolve("16384");
        Files.write(table, new byte[cachedParts * partBytes]);
        try (RandomAccessFile file = new RandomAccessFile(table.toFile(), "rw")) {
            // The blocks of a hole are not in the cache.
            file.setLength(32L * partBytes);
        }
        standby.setRate(1);
        Await.until("a regular pass runs", () -> {
            now.addAndGet(TimeUnit.SECONDS.toNanos(3));
            standby.round(1, 0, 1, wal);
            return standby.percent().isPresent();
        });

        primary.round(0, 2, 5, wal);
        Await.until("the switchover may begin", () -> {
            standby.round(1, 2, 5, wal);
            return !primary.awaits(2);
        });

        assertEquals(complete, standby.percent().orElseThrow() == 100);
    }

    @Test
    void when_the_primary_has_little_data_then_a_switchover_does_not_wait() {
        fill(0);
        primary.round(0, 2, 5, wal);

        assertFalse(primary.awaits(2));
    }

    @Test
    void when_a_member_asks_for_buffers_that_do_not_exist_then_no_other_memory_is_read() {
        for (int first : new int[] {Integer.MIN_VALUE, BUFFERS, Integer.MAX_VALUE}) {
            assertEquals(0, pool.blocks(first).getFilesCount());
        }
    }

    @ParameterizedTest
    @CsvSource({
        "1663, 7, 0, 0, base/5/7",
        "1664, 7, 2, 0, global/7_vm",
        "9, -1, 1, 131073, pg_tblspc/9/PG_15_1/5/4294967295_fsm.1"
    })
    void when_a_buffer_has_a_block_then_the_standby_finds_its_file(
            int tablespace, int relation, int fork, int block, String path) {
        fill(0);
        descriptors.write(0, new int[] {tablespace, 5, relation, fork, block}, 0, 5);

        assertEquals(Optional.of(path), pool.path(pool.blocks(0).getFiles(0)));
    }
}
