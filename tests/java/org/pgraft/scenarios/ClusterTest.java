package org.pgraft.scenarios;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.TestCluster;

/**
 * Base class of tests with real servers. Sets the tag and the timeout, prints server logs when a test fails, and closes
 * the clusters after each test.
 */
@Tag("cluster")
@Timeout(value = 8, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
public abstract class ClusterTest {
    private final List<TestCluster> opened = new ArrayList<>();

    /** Starts a cluster and waits for its leader. The cluster is closed after the test. */
    protected TestCluster cluster(int size) throws Exception {
        return closeAfterTest(TestCluster.started(size));
    }

    /** Like {@link #cluster(int)}, with settings. */
    protected TestCluster cluster(int size, Map<String, String> settings) throws Exception {
        return closeAfterTest(TestCluster.started(size, settings));
    }

    /** Closes a cluster at the end of the test. */
    protected TestCluster closeAfterTest(TestCluster cluster) {
        opened.add(cluster);
        return cluster;
    }

    @AfterEach
    void closeClusters() {
        opened.forEach(TestCluster::close);
        opened.clear();
    }
}
