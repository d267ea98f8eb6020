package org.pgraft.bench;

import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PatroniCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestPooler;

/** Patient clients that show what an event means for commits. No acknowledged row may be lost. */
final class Writers {
    private static final TableLoad.Timeouts PATIENT = new TableLoad.Timeouts(2, 120);

    private Writers() {}

    /** Writes during an event. The node of the primary is the leader before it, as usual. */
    static TableLoad during(FailoverCluster cluster, TableLoad.Scenario event) throws Exception {
        if (!(cluster instanceof PatroniCluster)) {
            cluster.makeLeader(cluster.primary());
        }
        cluster.primary().rows("DROP TABLE IF EXISTS load");
        TableLoad load = TableLoad.during(cluster, Failovers.CLIENTS, Failovers.PAUSE_MILLIS, PATIENT, around(event));
        load.assertKept();
        return load;
    }

    /** Writes through a pooler during an event, with one client. */
    static TableLoad through(TestPooler pooler, TableLoad.Scenario event) throws Exception {
        pooler.awaitConnected();
        try (Session session = pooler.connect()) {
            session.run("DROP TABLE IF EXISTS app.load");
        }
        TableLoad load = TableLoad.through(pooler, 1, Failovers.PAUSE_MILLIS, around(event));
        load.assertKept();
        return load;
    }

    private static TableLoad.Scenario around(TableLoad.Scenario event) {
        return load -> {
            load.awaitMore(Failovers.ROWS);
            load.resetGap();
            event.run(load);
            load.awaitMore(Failovers.ROWS);
        };
    }
}
