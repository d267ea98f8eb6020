package org.pgraft.bench;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Result of one run of a load.
 *
 * @param done number of completed operations
 * @param seconds duration
 * @param p50 median latency in milliseconds
 * @param p99 99th percentile of the latency in milliseconds
 * @param max maximum latency in milliseconds
 */
record Sample(long done, double seconds, double p50, double p99, double max) {
    /** Creates a sample from latencies in microseconds. Sorts the array. */
    static Sample of(long[] latencies, double seconds) {
        if (latencies.length == 0) {
            throw new IllegalStateException("no operation completed");
        }
        Arrays.sort(latencies);
        return new Sample(latencies.length, seconds, at(latencies, 0.5), at(latencies, 0.99), at(latencies, 1));
    }

    private static double at(long[] sorted, double share) {
        return sorted[(int) (share * (sorted.length - 1))] / 1000.0;
    }

    /** Operations per second. */
    double rate() {
        return done / seconds;
    }

    /** Median of a value over several runs. */
    static double median(List<Sample> samples, ToDoubleFunction<Sample> figure) {
        return median(samples.stream().map(figure::applyAsDouble).toList());
    }

    static double median(List<Double> values) {
        List<Double> sorted = values.stream().sorted(Comparator.naturalOrder()).toList();
        int middle = sorted.size() / 2;
        return sorted.size() % 2 == 1 ? sorted.get(middle) : (sorted.get(middle - 1) + sorted.get(middle)) / 2;
    }
}
