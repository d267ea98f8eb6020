package org.pgraft.database.model;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Visits every state within the bounds, breadth first, so that the trace to a violation is as short as possible. */
final class ExhaustiveSearch {
    private final Cluster start;
    private final List<int[]> renamings = new ArrayList<>();
    /** Fingerprint of each state that was seen, and of the state before it. */
    private final Map<Long, Long> seen = new HashMap<>();

    ExhaustiveSearch(Mechanisms rules, Bounds bounds) {
        start = new Cluster(rules, bounds);
        addRenamings(new int[bounds.nodes()], 0, 0);
    }

    /** Returns the number of states; throws a {@link Violation} with the trace to it. */
    int run() {
        Deque<Cluster> queue = new ArrayDeque<>(List.of(start));
        seen.put(fingerprint(start), null);
        while (!queue.isEmpty()) {
            Cluster cluster = queue.poll();
            long fingerprint = fingerprint(cluster);
            try {
                for (Step step : cluster.steps()) {
                    if (seen.putIfAbsent(fingerprint(step.next()), fingerprint) == null) {
                        queue.add(step.next());
                    }
                }
            } catch (Violation violation) {
                throw new Violation(violation.getMessage() + "\n" + trace(fingerprint));
            }
        }
        return seen.size();
    }

    /** Equal for states that differ only in the names of the servers. */
    private long fingerprint(Cluster cluster) {
        return renamings.stream().mapToLong(cluster::fingerprint).min().orElseThrow();
    }

    private String trace(long last) {
        Deque<Long> path = new ArrayDeque<>();
        for (Long at = last; at != null; at = seen.get(at)) {
            path.push(at);
        }
        path.pop();
        StringBuilder trace = new StringBuilder("START\n  " + start);
        Cluster cluster = start;
        for (long wanted : path) {
            Step step = cluster.steps().stream()
                    .filter(next -> fingerprint(next.next()) == wanted)
                    .findFirst()
                    .orElseThrow();
            trace.append('\n').append(step);
            cluster = step.next();
        }
        return trace.toString();
    }

    private void addRenamings(int[] names, int node, int used) {
        if (node == names.length) {
            renamings.add(names.clone());
            return;
        }
        for (int name = 0; name < names.length; name++) {
            if ((used >> name & 1) == 0) {
                names[node] = name;
                addRenamings(names, node + 1, used | 1 << name);
            }
        }
    }
}
