package org.pgraft.bench;

import java.util.List;
import java.util.Locale;

/**
 * A row of the result table.
 *
 * @param what name of the measurement
 * @param target description of the target
 * @param ours value of pgraft
 * @param other reference value and its source; empty if there is none
 * @param ratio ratio of both values; empty if there is no reference
 * @param reached whether the target is reached; null without a target or reference value, or if the result is too
 *     inaccurate
 */
record Row(String what, String target, String ours, String other, String ratio, Boolean reached) {
    /** For {@link #limited}. */
    static final double NO_LIMIT = Double.POSITIVE_INFINITY;

    /** The value must be at least {@code factor} times the reference. */
    static Row atLeast(String what, double factor, double ours, double other, String unit, String source) {
        return compared(
                what, percentOrTimes("at least", factor, source), ours, other, unit, source, ours / other >= factor);
    }

    /**
     * For values that were measured in pairs: the median of their ratios must be at least {@code factor} if that is
     * below 1, otherwise at most {@code factor}.
     */
    static Row paired(String what, double factor, List<Double> ours, List<Double> others, String unit, String source) {
        PairedRatio ratio = PairedRatio.of(ours, others);
        boolean resolved = !ratio.contains(factor);
        boolean good = factor < 1 ? ratio.median() >= factor : ratio.median() <= factor;
        return compared(
                what,
                percentOrTimes(factor < 1 ? "at least" : "at most", factor, source),
                Sample.median(ours),
                Sample.median(others),
                unit,
                source,
                ratio + (resolved ? "" : ", not resolved"),
                resolved ? good : null);
    }

    /** The value must be at most {@code factor} times the reference. */
    static Row atMost(String what, double factor, double ours, double other, String unit, String source) {
        return compared(
                what, percentOrTimes("at most", factor, source), ours, other, unit, source, ours / other <= factor);
    }

    /** The value has an absolute upper limit, or {@link #NO_LIMIT}. */
    static Row limited(String what, double limit, double ours, String unit) {
        return limit == NO_LIMIT
                ? figure(what, ours, unit)
                : new Row(
                        what,
                        "at most " + figure(limit) + " " + unit,
                        figure(ours) + " " + unit,
                        "",
                        "",
                        ours <= limit);
    }

    /** The value has an absolute lower limit. */
    static Row reaching(String what, double goal, double ours, String unit) {
        return new Row(what, "at least " + figure(goal) + " " + unit, figure(ours) + " " + unit, "", "", ours >= goal);
    }

    /** The value is compared with a reference, without a target. */
    static Row compared(String what, double ours, double other, String unit, String source) {
        return compared(what, "", ours, other, unit, source, null);
    }

    /** The value has no target. */
    static Row figure(String what, double ours, String unit) {
        return new Row(what, "", figure(ours) + " " + unit, "", "", null);
    }

    /** Only the reference was measured. */
    static Row reference(String what, double other, String unit, String source) {
        return new Row(what, "", "", figure(other) + " " + unit + " (" + source + ")", "", null);
    }

    /** The reference is not installed. */
    static Row alone(String what, String target, double ours, String unit) {
        return new Row(what, target, figure(ours) + " " + unit, "not installed", "", null);
    }

    /** Adds a reference value, which does not change the target. */
    Row comparedWith(double value, double other, String unit, String source) {
        return compared(what, target, value, other, unit, source, reached);
    }

    private static Row compared(
            String what, String target, double ours, double other, String unit, String source, Boolean reached) {
        return compared(
                what,
                target,
                ours,
                other,
                unit,
                source,
                other == 0 ? "" : String.format(Locale.ROOT, "%.3f", ours / other),
                reached);
    }

    private static Row compared(
            String what,
            String target,
            double ours,
            double other,
            String unit,
            String source,
            String ratio,
            Boolean reached) {
        return new Row(
                what,
                target,
                figure(ours) + " " + unit,
                figure(other) + " " + unit + " (" + source + ")",
                ratio,
                reached);
    }

    private static String percentOrTimes(String bound, double factor, String source) {
        String amount = factor < 1 ? Math.round(factor * 100) + " % of" : figure(factor) + " ×";
        return bound + " " + amount + " " + source;
    }

    /** Formats a number with about three significant digits. */
    static String figure(double number) {
        String format = Math.abs(number) >= 100 ? "%,.0f" : Math.abs(number) >= 10 ? "%.1f" : "%.2f";
        return String.format(Locale.ROOT, format, number);
    }
}
