package org.pgraft.faults;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * Gives a node its own clocks, with a different start time, a different rate, and jumps of the wall clock. The library
 * in tests/faults/clocks/clock.c is preloaded into the server. The test can compute what the clocks show.
 */
public final class NodeClock {
    /** Difference between the clocks of two nodes. */
    private static final long OFFSET_HOURS = 5;

    private static final int OFFSET = 0;
    private static final int RATES = 1;
    private static final int WALL_OFFSETS = 256;
    private static final int ENTRIES_MAX = 120;
    private static final long MILLION = 1_000_000;
    private static final int READINGS = 5;

    /** Changes start in the future, so that the node reads them in time. */
    private static final long AHEAD_NANOS = TimeUnit.MILLISECONDS.toNanos(1_500);

    /**
     * A rate and its start.
     *
     * @param from start, in nanoseconds of the machine's CLOCK_BOOTTIME
     * @param shown what the node's clock shows at that time
     * @param millionths the rate; 1,000,000 is the normal rate
     */
    private record Rate(long from, long shown, long millionths) {}

    private final TestNode node;
    private final String file;
    private final List<Rate> rates = new ArrayList<>();
    private int wallOffsets;

    private NodeClock(TestNode node) {
        node.expectFailure();
        this.node = node;
        this.file = node.host().directory() + "/clocks";
    }

    /** Installs the clocks in a node that has not been started yet. They are hours ahead. */
    public static NodeClock install(TestNode node) throws IOException {
        return install(node, Duration.ofHours(OFFSET_HOURS * node.number()));
    }

    /** As above. All clocks are ahead by this time, which must be less than thirty years. */
    public static NodeClock install(TestNode node, Duration ahead) throws IOException {
        NodeClock clock = new NodeClock(node);
        String library = node.compile("tests/faults/clocks/clock.c", "clock.so", "-shared", "-fPIC", "-ldl");
        node.host()
                .run("sh", "-c", "head -c 4096 /dev/zero > \"$1\"", "sh", clock.file)
                .orFail("head");
        long offset = ahead.toNanos();
        clock.put(OFFSET, offset);
        clock.add(new Rate(0, offset, MILLION));
        node.setEnvironment(List.of("LD_PRELOAD=" + library, "CLOCKS_FILE=" + clock.file));
        return clock;
    }

    /** Changes the rate of the clocks; 1.0 is the normal rate. Returns when the change is in effect. */
    public synchronized void setRate(double rate) throws InterruptedException {
        long from = trueNanos() + AHEAD_NANOS;
        add(new Rate(from, shown(from), Math.round(rate * MILLION)));
        awaitTrue(from);
    }

    /** Sets the difference between the wall clock and the boot clock. Returns when the change is in effect. */
    public synchronized void setWallClock(long seconds) throws InterruptedException {
        requireRoom(wallOffsets);
        long from = trueNanos() + AHEAD_NANOS;
        put(WALL_OFFSETS + 1 + 2 * wallOffsets, from);
        put(WALL_OFFSETS + 2 + 2 * wallOffsets, TimeUnit.SECONDS.toNanos(seconds));
        wallOffsets++;
        put(WALL_OFFSETS, wallOffsets);
        awaitTrue(from);
    }

    /** Converts a time of the node's CLOCK_BOOTTIME to that of the machine. */
    public synchronized long trueAt(long shown) {
        Rate rate = rates.get(0);
        for (Rate each : rates) {
            if (each.shown <= shown) {
                rate = each;
            }
        }
        return rate.from + Math.round((shown - rate.shown) * (double) MILLION / rate.millionths);
    }

    /**
     * Difference between the wall clocks of the node and the test, in seconds. Uses the fastest of several readings.
     */
    public double wallClockOffset() throws SQLException {
        double offset = 0;
        long quickest = Long.MAX_VALUE;
        try (Session session = node.connect()) {
            for (int i = 0; i < READINGS; i++) {
                long before = System.currentTimeMillis();
                double shown = Double.parseDouble(session.text("SELECT extract(epoch FROM clock_timestamp())"));
                long after = System.currentTimeMillis();
                if (after - before < quickest) {
                    quickest = after - before;
                    offset = shown - (before + after) / 2000.0;
                }
            }
        }
        return offset;
    }

    /** CLOCK_BOOTTIME of this machine, rounded down to 10 ms. */
    public static long trueNanos() {
        try {
            String uptime = Files.readString(Path.of("/proc/uptime")).split(" ")[0];
            return Math.round(Double.parseDouble(uptime) * 100) * 10_000_000L;
        } catch (IOException e) {
            throw new IllegalStateException("cannot read the clock", e);
        }
    }

    /** Converts a time of the machine's clock to that of the node, after all changes so far. */
    private long shown(long from) {
        Rate last = rates.getLast();
        long since = from - last.from;
        // without overflow; the library uses 128 bits
        return last.shown + since / MILLION * last.millionths + since % MILLION * last.millionths / MILLION;
    }

    private void add(Rate rate) {
        requireRoom(rates.size());
        put(RATES + 1 + 2 * rates.size(), rate.from);
        put(RATES + 2 + 2 * rates.size(), rate.millionths);
        rates.add(rate);
        // the library reads the entry only after the count has changed
        put(RATES, rates.size());
    }

    private static void requireRoom(int entries) {
        if (entries >= ENTRIES_MAX) {
            throw new IllegalStateException("too many clock changes");
        }
    }

    private void put(int index, long value) {
        StringBuilder octal = new StringBuilder();
        for (byte each : ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.nativeOrder())
                .putLong(value)
                .array()) {
            octal.append(String.format("\\%03o", each & 0xFF));
        }
        node.host()
                .run(
                        "sh",
                        "-c",
                        "printf \"$3\" | dd of=\"$1\" bs=8 seek=\"$2\" conv=notrunc status=none",
                        "sh",
                        file,
                        Integer.toString(index),
                        octal.toString())
                .orFail("writing the clock settings");
    }

    /** A change that the node reads too late would make its clock jump. */
    private static void awaitTrue(long from) throws InterruptedException {
        if (trueNanos() >= from) {
            throw new IllegalStateException("the machine is too busy to change a clock in time");
        }
        while (trueNanos() <= from) {
            Thread.sleep(10);
        }
    }
}
