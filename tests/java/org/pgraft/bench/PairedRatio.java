package org.pgraft.bench;

import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * Compares two lists of values. The values at the same index were measured one after the other.
 *
 * @param median median of the ratios
 * @param low lower end of its confidence interval
 * @param high upper end of its confidence interval
 */
record PairedRatio(double median, double low, double high) {
    /** With fewer pairs, the median can be outside of all ratios with a probability of more than 5 %. */
    static final int PAIRS_MIN = 6;

    /** Probability that the median is below the interval, and that it is above: 5 % together. */
    private static final double OUTSIDE = 0.025;

    static PairedRatio of(List<Double> ours, List<Double> others) {
        int count = ours.size();
        if (count < PAIRS_MIN || count != others.size()) {
            throw new IllegalArgumentException(count + " and " + others.size() + " values");
        }
        List<Double> ratios = IntStream.range(0, count)
                .mapToObj(i -> ours.get(i) / others.get(i))
                .sorted()
                .toList();
        // Each ratio is below the true median with a probability of 1/2, whatever their distribution is.
        int omitted = -1;
        double exactly = Math.pow(0.5, count);
        double atMost = exactly;
        while (atMost <= OUTSIDE) {
            omitted++;
            exactly *= (count - omitted) / (omitted + 1.0);
            atMost += exactly;
        }
        return new PairedRatio(Sample.median(ratios), ratios.get(omitted), ratios.get(count - 1 - omitted));
    }

    /** Whether the measurement is too inaccurate to decide if the true median is above or below a limit. */
    boolean contains(double limit) {
        return low <= limit && limit <= high;
    }

    @Override
    public String toString() {
        return String.format(Locale.ROOT, "%.3f (%.3f to %.3f)", median, low, high);
    }
}
