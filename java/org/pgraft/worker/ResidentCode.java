package org.pgraft.worker;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the code of the worker in memory.
 *
 * <p>Linux evicts pages of programs that have not run for a while. The worker needs just these when something unusual
 * happens, and the disk can then be busy. While one thread waits for such a page, the JVM cannot collect garbage, so
 * soon all threads wait, and leases expire. {@code mlock(2)} would need privileges. So this class uses all pages
 * regularly. If one was evicted nevertheless, it waits in a native call, which delays no other thread. Pages age only
 * while Linux looks for memory, so nothing needs to be done otherwise.
 *
 * <p>Threads: its own. Needs Linux 5.14; with an older one, it has no effect.
 */
final class ResidentCode {
    private static final Logger LOG = LoggerFactory.getLogger(ResidentCode.class);

    private static final long INTERVAL_SECONDS = 10;
    private static final int MADV_POPULATE_READ = 22;

    /** Machine code, the class archive, and the jars with most of the rarely used classes that the archive lacks. */
    private static final Pattern CODE =
            Pattern.compile(" r-xp |/libjvm\\.so|\\.jsa|/pgraft\\.jar|/ratis-(server|common)");

    private static final class Libc {
        static {
            Native.register(Libc.class, NativeLibrary.getProcess());
        }

        static native int madvise(long address, long length, int advice);
    }

    private record Range(long begin, long end) {
        /** @param mapping a line of {@code /proc/self/maps} */
        static Range of(String mapping) {
            final String[] addresses =
                    mapping.substring(0, mapping.indexOf(' ')).split("-");
            return new Range(Long.parseUnsignedLong(addresses[0], 16), Long.parseUnsignedLong(addresses[1], 16));
        }
    }

    private List<Range> ranges = List.of();
    private String scanned = "";

    private ResidentCode() {}

    /** The first round waits until the start has loaded the libraries. */
    static void keep() {
        EngineThreads.single("pgraft-code")
                .scheduleWithFixedDelay(new ResidentCode()::use, INTERVAL_SECONDS, INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    private void use() {
        final String before = scanned;
        scanned = scannedPages();
        if (!scanned.isEmpty() && scanned.equals(before)) {
            return;
        }
        if (ranges.isEmpty()) {
            ranges = find();
        }
        // After a failure, the pages are only loaded when they are needed.
        ranges.forEach(range -> Libc.madvise(range.begin, range.end - range.begin, MADV_POPULATE_READ));
    }

    /** How many pages of files Linux has considered for eviction, in all control groups; empty if that is unknown. */
    private static String scannedPages() {
        try {
            final String counters = Files.readString(Path.of("/proc/vmstat"), StandardCharsets.ISO_8859_1);
            final int begin = counters.indexOf("pgscan_file ");
            return begin < 0 ? "" : counters.substring(begin, counters.indexOf('\n', begin));
        } catch (IOException e) {
            return "";
        }
    }

    private static List<Range> find() {
        try {
            return Files.readAllLines(Path.of("/proc/self/maps"), StandardCharsets.ISO_8859_1).stream()
                    .filter(CODE.asPredicate())
                    .map(Range::of)
                    .toList();
        } catch (IOException e) {
            LOG.info("could not find the code of the worker: {}", e.toString());
            return List.of();
        }
    }
}
