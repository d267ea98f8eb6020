package org.pgraft.tool.cluster;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Holds back activities that sound like a failure until they have lasted, so that a success shows none of them. */
public final class ProgressFilter {
    private static final Duration NORMAL_STEP = Duration.ofSeconds(10);

    /** When each of the present lines has begun, in nanoseconds. */
    private final Map<String, Long> begins = new HashMap<>();

    /** Returns the lines to show, given all present activities. */
    public List<String> lines(List<ProgressLine> activities, long nowNanos) {
        begins.keySet().retainAll(activities.stream().map(ProgressLine::text).toList());
        activities.forEach(activity -> begins.putIfAbsent(activity.text(), nowNanos));
        return activities.stream()
                .filter(activity -> !activity.soundsLikeFailure()
                        || nowNanos - begins.get(activity.text()) >= NORMAL_STEP.toNanos())
                .map(ProgressLine::text)
                .toList();
    }
}
