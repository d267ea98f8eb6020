package org.pgraft.tool.cluster;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Holds back lines that sound like a failure until they have lasted, so that a success shows none of them. */
public final class ProgressFilter {
    private static final Duration NORMAL_STEP = Duration.ofSeconds(10);

    /** Since when the lines of a server have sounded like a failure, in nanoseconds. Their text can change. */
    private final Map<String, Long> begins = new HashMap<>();

    /** Returns the texts to show, given all present lines. */
    public List<String> texts(List<ProgressLine> lines, long nowNanos) {
        final List<String> failing = lines.stream()
                .filter(ProgressLine::soundsLikeFailure)
                .map(ProgressLine::server)
                .toList();
        begins.keySet().retainAll(failing);
        failing.forEach(server -> begins.putIfAbsent(server, nowNanos));
        return lines.stream()
                .filter(line ->
                        !line.soundsLikeFailure() || nowNanos - begins.get(line.server()) >= NORMAL_STEP.toNanos())
                .map(ProgressLine::text)
                .toList();
    }
}
