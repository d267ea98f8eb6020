package org.pgraft.harness;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Keeps a running cluster for the next test that needs the same kind, because a start costs more than many tests.
 *
 * <p>Between tests, the pool ends all faults, checks the cluster, drops the tables, and empties the logs. It replaces
 * the cluster after a failure. Another class gets it only if nothing else has changed: the tests of one class know each
 * other's roles and settings, but those of other classes do not.
 *
 * <p>An idle cluster takes CPU time from the tests. So each JVM keeps only one, and not beyond a class that does not
 * use it. Guarded by the class.
 */
final class ClusterPool {
    private static final String DROP_TABLES = """
        DO $$
        DECLARE name regclass;
        BEGIN
          FOR name IN SELECT oid FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace LOOP
            EXECUTE 'DROP TABLE ' || name;
          END LOOP;
        END $$\
        """;

    /** Null if there is no cluster. */
    private static Entry kept;

    /** Clusters of the same kind can replace each other. */
    private record Kind(Map<String, String> settings, boolean credentials, BackendKind backend, Build build) {
        static Kind of(Map<String, String> special) {
            Map<String, String> settings = new HashMap<>(Timeouts.current());
            settings.putAll(special);
            return new Kind(settings, !SetUpBySettings.Scope.isActive(), BackendKind.current(), Build.plain());
        }
    }

    private static final class Entry {
        final Kind kind;
        final FailoverCluster cluster;
        final ClusterState initial;
        final List<String> users = new ArrayList<>();
        boolean taken;
        boolean usedByThisClass = true;

        Entry(Kind kind) throws Exception {
            this.kind = kind;
            this.cluster = FailoverCluster.started(kind.settings());
            this.initial = ClusterState.of(cluster);
        }
    }

    private ClusterPool() {}

    /** Returns the same cluster until the test gives it back. */
    static synchronized FailoverCluster take(Map<String, String> settings, String test) throws Exception {
        if (kept != null && kept.taken) {
            return kept.cluster;
        }
        Kind kind = Kind.of(settings);
        if (kept != null && !(kept.kind.equals(kind) && (kept.usedByThisClass || isUnchanged()))) {
            close();
        }
        if (kept == null) {
            kept = new Entry(kind);
        } else {
            kept.cluster.nodes().forEach(TestNode::emptyLog);
        }
        kept.users.add(test);
        kept.taken = true;
        kept.usedByThisClass = true;
        return kept.cluster;
    }

    /** Whether the last class has left nothing. */
    @SuppressWarnings("SystemOut") // the author of that class can avoid the cost
    private static boolean isUnchanged() throws Exception {
        List<String> changes;
        try {
            changes = ClusterState.of(kept.cluster).differencesFrom(kept.initial);
        } catch (Exception | AssertionError e) {
            // Only one test fails for a cluster that broke while it was idle.
            e.addSuppressed(new IllegalStateException("these tests have used the cluster: " + kept.users));
            close();
            throw e;
        }
        if (!changes.isEmpty()) {
            System.out.println("replacing the cluster of " + kept.users + ", because of " + changes);
        }
        return changes.isEmpty();
    }

    /** Repairs and checks the cluster, if the test has taken one. */
    static synchronized void giveBack() throws Exception {
        if (kept != null && kept.taken) {
            kept.cluster.repair();
            kept.cluster.awaitRecordedQuorum();
            kept.cluster.assertSameData();
            kept.cluster.primary().rows(DROP_TABLES);
            kept.taken = false;
        }
    }

    /** Closes the cluster of a failed test, and adds the earlier tests to its failure. */
    static synchronized void discard(Throwable failure) {
        if (kept != null && kept.taken) {
            List<String> earlier = kept.users.subList(0, kept.users.size() - 1);
            failure.addSuppressed(new IllegalStateException(
                    earlier.isEmpty()
                            ? "the cluster was new"
                            : "these tests have used the cluster before: " + earlier));
            close();
        }
    }

    static synchronized void endClass() {
        if (kept != null && kept.usedByThisClass) {
            kept.usedByThisClass = false;
        } else if (kept != null) {
            close();
        }
    }

    static synchronized boolean isIdle(TestCluster cluster) {
        return kept != null && !kept.taken && kept.cluster.cluster() == cluster;
    }

    private static void close() {
        TestCluster cluster = kept.cluster.cluster();
        kept = null;
        cluster.close();
    }
}
