package org.pgraft.fauxdb.expression;

import java.util.List;
import java.util.stream.Stream;

/**
 * The state of {@code $sum} and {@code $avg}. As in MongoDB, the rounding errors of doubles do not add up: they have a
 * sum of their own (Neumaier's summation). Not thread-safe.
 */
public final class Sum {
    private Number rounded = 0;
    private double error;
    private long count;

    static Sum of(Stream<Object> values) {
        Sum sum = new Sum();
        values.forEachOrdered(sum::add);
        return sum;
    }

    /** Ignores a value that is no number. */
    public void add(Object value) {
        if (value instanceof Number number) {
            include(number);
            count++;
        }
    }

    private void include(Number number) {
        Number next = (Number) Arithmetic.sum(rounded, number);
        if (next instanceof Double result && Double.isFinite(result)) {
            double a = rounded.doubleValue();
            double b = number.doubleValue();
            error += Math.abs(a) >= Math.abs(b) ? (a - result) + b : (b - result) + a;
            error += lostAsDouble(rounded) + lostAsDouble(number);
        }
        rounded = next;
    }

    private static long lostAsDouble(Number number) {
        return number instanceof Long whole ? whole - (long) whole.doubleValue() : 0;
    }

    public Object total() {
        return rounded instanceof Double real ? Double.valueOf(real + error) : rounded;
    }

    /** Null if there are no numbers. */
    public Object average() {
        return count == 0 ? null : Arithmetic.divide(total(), count);
    }

    /** The state as a value that can be written to a file. */
    public Object partial() {
        return List.of(rounded, error, count);
    }

    /** Adds the result of {@link #partial}. */
    public void merge(Object partial) {
        List<?> state = (List<?>) partial;
        include((Number) state.get(0));
        error += (Double) state.get(1);
        count += (Long) state.get(2);
    }
}
