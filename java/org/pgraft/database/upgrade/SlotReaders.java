package org.pgraft.database.upgrade;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.cutover.work.OwnServer;

/**
 * Finds the readers of logical slots that confirm too rarely for an upgrade. The shutdown of the primary disconnects a
 * reader that makes no progress, and pg_upgrade then fails because of the unread WAL. So this test writes WAL, and
 * expects that each reader catches up, and confirms twice within a short time. A single confirmation can be luck.
 *
 * <p>Not thread-safe.
 */
final class SlotReaders {
    /** How long a shutdown waits for a reader at least; see {@code stalled.c}. */
    private static final long GAP_MILLIS_MAX = 2000;

    private static final long TEST_MILLIS = 15_000;
    private static final long POLL_MILLIS = 200;

    /** The record is no change, so no reader receives it. */
    private static final String NEW_RECORD = "SELECT pg_log_standby_snapshot() - '0/0'";

    private static final String POSITIONS = "SELECT slot_name, confirmed_flush_lsn - '0/0'"
            + UpgradeChecks.LOGICAL_SLOTS + " AND confirmed_flush_lsn > '0/0'";

    private final Set<String> slow;
    private final long written;
    private final Map<String, Long> positions = new HashMap<>();
    private final Map<String, Long> confirmedMillis = new HashMap<>();

    /** @param written the position that the readers of these slots must reach */
    SlotReaders(Set<String> slots, long written) {
        this.slow = new TreeSet<>(slots);
        this.written = written;
    }

    /** Returns those of the slots whose readers fail the test. */
    static Set<String> findSlow(OwnServer primary, Set<String> slots) throws IOException, InterruptedException {
        if (slots.isEmpty()) {
            return slots;
        }
        final SlotReaders readers =
                new SlotReaders(slots, Long.parseLong(primary.rows(NEW_RECORD).get(0)));
        final long begun = System.nanoTime();
        for (long millis = 0; !readers.slow().isEmpty() && millis < TEST_MILLIS; ) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            final Map<String, Long> found = new HashMap<>();
            primary.rows(NEW_RECORD, POSITIONS).stream()
                    .skip(1)
                    .map(row -> row.split("\\|"))
                    .forEach(slot -> found.put(slot[0], Long.parseLong(slot[1])));
            millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
            readers.see(found, millis);
        }
        return readers.slow();
    }

    /** Learns what the readers of all present slots have confirmed. */
    void see(Map<String, Long> confirmed, long nowMillis) {
        slow.retainAll(confirmed.keySet());
        confirmed.forEach((slot, position) -> {
            final Long before = positions.put(slot, position);
            if (before != null && position > before) {
                final Long last = confirmedMillis.put(slot, nowMillis);
                if (last != null && nowMillis - last <= GAP_MILLIS_MAX && position >= written) {
                    slow.remove(slot);
                }
            }
        });
    }

    /** The slots whose readers have not passed so far. */
    Set<String> slow() {
        return slow;
    }
}
