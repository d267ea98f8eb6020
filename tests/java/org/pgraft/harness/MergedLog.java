package org.pgraft.harness;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;

/** The server logs of a cluster as one log. The servers must use the setting {@code log_timezone = GMT}. */
public final class MergedLog {
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss.SSS").withZone(ZoneOffset.UTC);
    private static final Pattern BEGINS_WITH_TIME =
            Pattern.compile("\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d\\.\\d{3} ");
    private static final int TIME_LENGTH = 23;

    private MergedLog() {}

    /** Returns the lines between two times, in chronological order, with the name of the node after the time. */
    public static List<String> between(TestCluster cluster, Instant from, Instant to) {
        return between(cluster.nodes(), from, to);
    }

    /** The same for some nodes. */
    public static List<String> between(List<TestNode> nodes, Instant from, Instant to) {
        List<String> found = new ArrayList<>();
        for (TestNode node : nodes) {
            found.addAll(lines(node.name(), node.log(), TIME.format(from), TIME.format(to)));
        }
        found.sort(Comparator.comparing(line -> line.substring(0, TIME_LENGTH)));
        return found;
    }

    private static List<String> lines(String node, String log, String first, String last) {
        List<String> found = new ArrayList<>();
        // further lines of a message have no time
        String time = "";
        for (String line : log.lines().toList()) {
            boolean begins = BEGINS_WITH_TIME.matcher(line).lookingAt();
            time = begins ? line.substring(0, TIME_LENGTH) : time;
            if (time.compareTo(first) >= 0 && time.compareTo(last) <= 0) {
                found.add(time + " " + node + (begins ? line.substring(TIME_LENGTH) : " " + line));
            }
        }
        return found;
    }
}
