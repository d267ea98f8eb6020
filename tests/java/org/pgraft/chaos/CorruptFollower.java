package org.pgraft.chaos;

import java.util.List;
import java.util.Random;
import org.pgraft.faults.FileCorruption;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/**
 * Corrupts a file of a stopped follower. After the start, the node must either refuse to start its engine and name the
 * file, or recover.
 */
record CorruptFollower(String name) implements Fault {
    private static final List<String> FILES = List.of(
            "identity",
            "raft/*/current/raft-meta",
            "raft/*/current/log_inprogress_*",
            "store/[0-9]*/data.mdb",
            "store/mark");
    private static final List<FileCorruption.Kind> KINDS =
            List.of(FileCorruption.Kind.TRUNCATED, FileCorruption.Kind.EMPTIED);

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode follower = cluster.randomFollower(random);
        follower.stop("fast");
        FileCorruption.Kind kind = KINDS.get(random.nextInt(KINDS.size()));
        FileCorruption corruption = FileCorruption.inject(follower, FILES.get(random.nextInt(FILES.size())), kind);
        follower.start();
        boolean detected = Await.value(
                follower + " reports the corruption or recovers",
                () -> isDetected(follower, corruption),
                decided -> true);
        return new Injection() {
            @Override
            public void heal() throws Exception {
                if (detected) {
                    follower.stop("fast");
                    corruption.restore();
                    follower.start();
                }
            }

            @Override
            public String verify() {
                return follower + (detected ? " reported " : " recovered from ") + corruption + ", " + kind;
            }
        };
    }

    /** True if the node reported the corruption, false if it recovered, null if it did neither yet. */
    private static Boolean isDetected(TestNode follower, FileCorruption corruption) throws Exception {
        if (corruption.isDetected()) {
            return true;
        }
        return follower.text("SELECT pgraft_get_worker_state()").equals("RUNNING") ? false : null;
    }
}
