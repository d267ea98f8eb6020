package org.pgraft.database.sites;

import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Converts an end of the WAL into a time: how long ago the primary has written the first record after it. This also
 * works for a server that does not respond. Each node remembers the positions of the primary, because it can become the
 * leader.
 *
 * <p>Thread-safe; the monitor guards the samples.
 */
public final class WalLag {
    /** When there are more, every second one of the older half is dropped. So old times become less exact. */
    private static final int SAMPLES_MAX = 512;

    private record Sample(WalEnd end, long nanos) {}

    private final List<Sample> samples = new ArrayList<>();

    /** Records how much the primary has flushed now. */
    public synchronized void written(WalEnd end, long nowNanos) {
        if (end.compareTo(last()) <= 0) {
            return;
        }
        if (samples.size() == SAMPLES_MAX) {
            for (int i = 1; i < SAMPLES_MAX / 4; i++) {
                samples.remove(i);
            }
        }
        samples.add(new Sample(end, nowNanos));
    }

    private WalEnd last() {
        return samples.isEmpty() ? WalEnd.EMPTY : samples.getLast().end();
    }

    /** Returns the lag of a server; empty if it lacks WAL from before the first sample. */
    public synchronized OptionalLong nanos(WalEnd flushed, long nowNanos) {
        if (samples.isEmpty() || flushed.compareTo(samples.get(0).end()) < 0) {
            return OptionalLong.empty();
        }
        return OptionalLong.of(samples.stream()
                .filter(sample -> sample.end().compareTo(flushed) > 0)
                .findFirst()
                .map(missing -> nowNanos - missing.nanos())
                .orElse(0L));
    }
}
