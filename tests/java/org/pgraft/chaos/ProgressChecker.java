package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Checks that term and revision of a node never decrease while its worker runs. */
final class ProgressChecker {
    private ProgressChecker() {}

    static List<Violation> check(List<StatusSample> samples) {
        List<Violation> violations = new ArrayList<>();
        Map<String, StatusSample> last = new HashMap<>();
        for (StatusSample sample : samples.stream()
                .sorted(Comparator.comparingLong(StatusSample::at))
                .toList()) {
            StatusSample before = last.put(sample.node() + " " + sample.worker(), sample);
            if (before != null && (sample.term() < before.term() || sample.revision() < before.revision())) {
                violations.add(
                        new Violation("progress", "term or revision decreased from " + before + " to " + sample));
            }
        }
        return violations;
    }
}
