package org.pgraft.database.model;

import java.util.List;
import java.util.Random;

/**
 * A long random run, beyond the reach of the exhaustive search. Then the faults stop, one server may be lost for good,
 * and the others must come back to a primary that admits clients.
 */
final class RandomRun {
    private static final int STEPS_TO_RECOVER = 3_000;

    /** A restore is possible in one of this many steps. */
    private static final int RESTORE_STEPS = 10;

    private final Random random;
    private final Mechanisms rules;
    private final int nodes;
    private final int copies;
    private final int priorityChanges;
    private final boolean asynchronous;
    private final boolean strict;
    private int restores;

    RandomRun(long seed, Mechanisms rules, int nodes, int copies, int priorityChanges, boolean asynchronous) {
        this.random = new Random(seed);
        this.rules = rules;
        this.nodes = nodes;
        this.copies = copies;
        this.priorityChanges = priorityChanges;
        this.asynchronous = asynchronous;
        this.strict = random.nextBoolean();
    }

    /** The files of servers go back in time this often. */
    RandomRun withRestores(int count) {
        restores = count;
        return this;
    }

    void run() {
        Cluster cluster = new Cluster(rules, bounds(Wal.MAX_EPOCH - 2, Wal.MAX_LENGTH - 3, priorityChanges));
        List<Step> steps = cluster.steps();
        for (int left = nodes * 30; left > 0 && !steps.isEmpty(); left--) {
            // Otherwise most restores would happen before there is something to lose.
            boolean rare = restores > 0 && random.nextInt(RESTORE_STEPS) > 0;
            List<Step> usual = steps.stream()
                    .filter(step -> !rare || step.action() != Step.Action.RESTORE)
                    .toList();
            cluster = any(usual.isEmpty() ? steps : usual);
            steps = cluster.steps();
        }
        int lost = random.nextInt(nodes);
        int changes = priorityChanges == 0 ? 0 : Integer.MAX_VALUE;
        lost = cluster.canLose(lost) ? lost : Cluster.NONE;
        if (cluster.canLoseRestored(lost)) {
            recover(cluster.withBounds(bounds(Wal.MAX_EPOCH, Wal.MAX_LENGTH, changes)), lost);
        }
    }

    private Bounds bounds(int epochs, int records, int changes) {
        return new Bounds(nodes, copies, strict, epochs, records, Integer.MAX_VALUE, changes, asynchronous, restores);
    }

    private void recover(Cluster start, int lost) {
        Cluster cluster = start;
        for (int left = STEPS_TO_RECOVER; left > 0; left--) {
            int serving = cluster.serving();
            if (serving != Cluster.NONE && serving != lost) {
                return;
            }
            Cluster now = cluster;
            List<Step> repairs = now.steps().stream()
                    .filter(step -> !step.involves(lost) && isRepair(step, now))
                    .toList();
            if (repairs.isEmpty() || now.isGranted(lost)) {
                repairs = now.steps().stream()
                        .filter(step -> step.action() == Step.Action.OPEN_ELECTION)
                        .toList();
            }
            if (repairs.isEmpty()) {
                break;
            }
            cluster = any(repairs);
        }
        throw new Violation("no recovery" + (lost == Cluster.NONE ? "" : " without n" + lost) + "\n" + start
                + "\nends with\n" + cluster);
    }

    private static boolean isRepair(Step step, Cluster now) {
        return switch (step.action()) {
            case OPEN_ELECTION, WRITE, RESTORE -> false;
            case BASE_BACKUP -> now.isForked(step.node(), step.other());
            case RESTART -> now.isOutdatedPrimary(step.node());
            // If only excluded servers have some commits, an operator must admit one of them again.
            case CHANGE_PRIORITY -> now.isExcluded(step.node());
            default -> true;
        };
    }

    private Cluster any(List<Step> steps) {
        return steps.get(random.nextInt(steps.size())).next();
    }
}
