package org.pgraft.bench;

import java.sql.SQLException;
import java.util.List;
import org.pgraft.harness.Command;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.NextRelease;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.harness.Tool;
import org.pgraft.node.runtime.EngineThreads;

/** Measures what the heavy work of an ordinary day means for the clients of a {@link CloudCluster} under load. */
record HeavyWork(FailoverBench bench, FailoverCluster cluster) {
    static final String PART = "work";

    private static final int STEP_SECONDS = 900;

    /** Measures each kind of work once, and adds the rows. */
    void run() throws Exception {
        try (TestPooler pooler = TestPooler.started(cluster)) {
            CloudCluster.measure(
                    cluster,
                    cloud -> cloud.underLoad(updates -> {
                        observe("base backup with a fast checkpoint", this::backUp);
                        observe("VACUUM of the table", () -> execute("VACUUM (FREEZE) pgbench_accounts"));
                        observe(
                                "CREATE TABLE AS, CREATE INDEX and CHECKPOINT",
                                () -> execute(
                                        "CREATE TABLE copy AS TABLE pgbench_accounts LIMIT 3000000",
                                        "CREATE INDEX ON copy (aid)",
                                        "CHECKPOINT",
                                        "DROP TABLE copy"));
                        observe("rehearsal of an upgrade", () -> upgrade("--check"));
                        measureUpgrade(pooler);
                        observe("join of a server, instead of a standby", () -> replaceStandby(cloud));
                    }));
        }
    }

    private void observe(String work, EngineThreads.Action action) throws Exception {
        cluster.awaitRecordedQuorum();
        long epoch = cluster.epoch();
        TableLoad load = Writers.during(cluster, running -> action.run());
        bench.add(Row.limited(
                work + ": elections and ended sessions", 0, cluster.epoch() - epoch + load.endedSessions(), ""));
        bench.add(Row.figure(work + ": time without commits", bench.outage(cluster, load), "s"));
    }

    private void execute(String... statements) throws SQLException {
        try (Session session = cluster.connect(STEP_SECONDS)) {
            for (String statement : statements) {
                session.run(statement);
            }
        }
    }

    private void backUp() throws InterruptedException {
        NodeHost host = cluster.primary().host();
        Command.run(
                        List.of(
                                host.binaries() + "/pg_basebackup",
                                "--dbname=postgresql://postgres@" + host.clientAddress(),
                                "--checkpoint=fast",
                                "--target=blackhole",
                                "--wal-method=none"),
                        STEP_SECONDS)
                .orFail("pg_basebackup");
    }

    private void replaceStandby(CloudCluster cloud) throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        Machines.reinstall(standby);
        CloudCluster.SETTINGS.forEach(standby::set);
        standby.reload();
        cloud.disk(standby).attach();
        Machines.pgraft(primary, "remove", standby.name());
        String token = Machines.token(Machines.pgraft(primary, "token"));
        BackgroundCommand.start(standby, Machines.command(standby, Machines.join(standby, primary, token)))
                .await();
    }

    /** Upgrades to the release that runs, so that the cluster can be used afterwards. */
    private void upgrade(String option) throws Exception {
        TestNode primary = cluster.primary();
        String release = primary.text("SELECT current_setting('server_version_num')::int / 10000");
        String[] arguments = new NextRelease(release, primary.host().binaries()).upgrade(option);
        Command.run(Tool.through(primary).command(arguments), STEP_SECONDS).orFail("pgraft upgrade");
    }

    private void measureUpgrade(TestPooler pooler) throws Exception {
        TableLoad load = Writers.through(pooler, running -> upgrade("--yes"));
        double pause = bench.outage(cluster, load);
        double expected = Double.parseDouble(
                cluster.primary().text("SELECT extract(epoch FROM expected_pause) FROM pgraft_cutover()"));
        bench.add(Row.limited(
                "upgrade: errors through the pooler", 0, load.errors().size(), ""));
        bench.add(Row.compared("upgrade: pause", pause, expected, "s", "estimate"));
    }
}
