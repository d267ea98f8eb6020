package org.pgraft.chaos.database;

import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Decides whether a measurement keeps growing. The first quarter of the values is the warm-up. Of each other quarter,
 * only the lowest value counts, because peaks, garbage and logs that wait for their deletion do not raise it. A leak
 * raises it from each quarter to the next.
 */
final class Growth {
    private static final int PARTS = 4;

    /** With one value in a quarter, noise would decide. */
    static final int VALUES_MIN = 2 * PARTS;

    private Growth() {}

    /** @param tolerance the rise from one quarter to the next that is still harmless */
    static boolean continues(List<Double> values, double tolerance) {
        List<Double> lowest = lowest(values);
        return IntStream.range(1, lowest.size()).allMatch(i -> lowest.get(i) > lowest.get(i - 1) + tolerance);
    }

    /** The lowest value of each quarter after the warm-up. */
    static List<Double> lowest(List<Double> values) {
        int count = values.size();
        if (count < VALUES_MIN) {
            throw new IllegalArgumentException(count + " values are too few");
        }
        return IntStream.range(1, PARTS)
                .mapToObj(part -> Collections.min(values.subList(part * count / PARTS, (part + 1) * count / PARTS)))
                .toList();
    }
}
