package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.faults.OldFiles;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** The steps of which each {@link DatabaseFault} consists. */
final class FaultSteps {
    /** A step of a scenario. */
    interface Step {
        void run() throws Exception;
    }

    private static final int HOLD_MIN_MILLIS = 200;
    private static final int HOLD_MAX_PER_MIN = 50;

    /** Within this time, another server takes over if it can, also on a busy machine. */
    private static final long TAKEOVER_NANOS = TimeUnit.SECONDS.toNanos(8);

    private FaultSteps() {}

    /** From 0.2 to 10 seconds, on a logarithmic scale. */
    static void hold(Random random) throws InterruptedException {
        Thread.sleep((long) (HOLD_MIN_MILLIS * Math.pow(HOLD_MAX_PER_MIN, random.nextDouble())));
    }

    /** Waits until there is a primary again, but not for ever, because a fault can prevent this. */
    static void awaitTakeover(FailoverCluster cluster) throws InterruptedException {
        long end = System.nanoTime() + TAKEOVER_NANOS;
        while (System.nanoTime() < end) {
            try {
                cluster.connect().close();
                return;
            } catch (SQLException e) {
                Thread.sleep(HOLD_MIN_MILLIS);
            }
        }
    }

    /** How often a server has become the primary. */
    static long promotions(TestNode server) {
        return server.logged("database system is ready to accept connections");
    }

    static long promotions(List<TestNode> servers) {
        return servers.stream().mapToLong(FaultSteps::promotions).sum();
    }

    /** Retries like an operator, and returns the name of the new primary. */
    static String switchOver(FailoverCluster cluster) throws InterruptedException {
        return Await.value(
                "another server takes over",
                () -> {
                    try (Session session = cluster.connect()) {
                        return session.text("SELECT pgraft_switchover()");
                    }
                },
                name -> true);
    }

    static String breakDisk(TestNode node, Consumer<FaultyDisk> fault, String result, Random random)
            throws InterruptedException {
        FaultyDisk disk = FaultyDisk.of(node);
        fault.accept(disk);
        hold(random);
        disk.repair();
        return "disk of " + node + " " + result + ", " + disk.failedCalls() + " calls affected";
    }

    /**
     * Kills all processes of the servers after a step. Everything that a server wrote since the step began, but did not
     * sync, is lost.
     */
    static String cutPower(FailoverCluster cluster, List<TestNode> servers, Step step) throws Exception {
        TestCluster.inParallel(servers, server -> {
            FaultyDisk.of(server).keepSynced();
            return null;
        });
        // recovery then starts from files that were synced during the step
        servers.forEach(server -> inBackground(() -> checkpoint(server)));
        step.run();
        TestCluster.inParallel(servers, server -> {
            cluster.kill(server);
            return null;
        });
        List<Integer> lost =
                TestCluster.inParallel(servers, server -> FaultyDisk.of(server).loseUnsynced());
        return "power failure of " + servers + ", " + lost + " files lost data";
    }

    /**
     * All servers with the latest commits are killed, and one of them returns with old files. Together with the other
     * servers, it is a majority, which must not elect a primary.
     */
    static String restore(FailoverCluster cluster, Random random, Function<TestNode, OldFiles> copy) throws Exception {
        TestNode restored = random.nextBoolean() ? cluster.primary() : standby(cluster, random);
        OldFiles files = copy.apply(restored);
        cluster.awaitRecordedQuorum();
        TestNode primary = cluster.primary();
        List<TestNode> others = cluster.cluster().others(primary, restored);
        List<TestNode> behind =
                others.subList(0, Math.min(others.size(), cluster.nodes().size() / 2));
        behind.forEach(standby -> cut(standby, List.of(primary.host()), NodeHost::serverPort));
        Thread.sleep(random.nextInt(100, 500));
        OldFiles.awaitRecorded(restored, primary);
        TestCluster.inParallel(
                cluster.nodes().stream().filter(node -> !behind.contains(node)).toList(), server -> {
                    cluster.kill(server);
                    return null;
                });
        files.restore();
        cluster.start(restored);
        awaitTakeover(cluster);
        return restored + " started with old files while " + behind + " lacked WAL of " + primary;
    }

    private static void checkpoint(TestNode server) throws SQLException {
        try (Session session = server.connect()) {
            session.run("CHECKPOINT");
        }
    }

    static TestNode standby(FailoverCluster cluster, Random random) throws InterruptedException {
        List<TestNode> standbys = cluster.standbys();
        return standbys.get(random.nextInt(standbys.size()));
    }

    static TestNode anyNode(FailoverCluster cluster, Random random) throws InterruptedException {
        return random.nextInt(3) == 0 ? standby(cluster, random) : cluster.primary();
    }

    static List<NodeHost> others(FailoverCluster cluster, TestNode node) {
        return cluster.cluster().others(node).stream().map(TestNode::host).toList();
    }

    static String isolate(FailoverCluster cluster, TestNode node, Random random) throws InterruptedException {
        node.host().isolateFrom(others(cluster, node));
        hold(random);
        return node + " isolated";
    }

    /** Drops the packets between one server and the others from and to a port. Clients can still connect. */
    static String cutPort(FailoverCluster cluster, Random random, ToIntFunction<NodeHost> port) throws Exception {
        TestNode node = anyNode(cluster, random);
        cut(node, others(cluster, node), port);
        hold(random);
        return "port " + port.applyAsInt(node.host()) + " cut between " + node + " and the others";
    }

    static void cut(TestNode node, List<NodeHost> others, ToIntFunction<NodeHost> port) {
        for (NodeHost other : others) {
            for (String side : List.of("--dport", "--sport")) {
                int cut = port.applyAsInt(side.equals("--dport") ? node.host() : other);
                node.host()
                        .firewall(
                                "-A",
                                "INPUT",
                                "-s",
                                other.address(),
                                "-p",
                                "tcp",
                                side,
                                Integer.toString(cut),
                                "-j",
                                "DROP")
                        .orFail("iptables");
            }
        }
    }

    static String signalWorker(TestNode node, String signal) throws InterruptedException {
        node.signal(node.worker(), signal);
        return signal + " sent to the worker of " + node;
    }

    /** Sends a signal to some processes of a type. */
    static String signal(TestNode node, String type, String signal, int count) throws Exception {
        List<Long> pids = Await.value(
                node + " has a process of type " + type,
                () -> {
                    try (Session session = node.connect()) {
                        return session
                                .rows(
                                        "SELECT pid FROM pg_stat_activity WHERE backend_type = ? AND pid <>"
                                                + " pg_backend_pid() ORDER BY xact_start LIMIT ?",
                                        type,
                                        count)
                                .stream()
                                .map(row -> Long.parseLong(row.get(0)))
                                .toList();
                    }
                },
                found -> !found.isEmpty());
        int sent = 0;
        for (long pid : pids) {
            // the process can have ended
            sent += node.host().run("kill", "-" + signal, Long.toString(pid)).status() == 0 ? 1 : 0;
        }
        return signal + " sent to " + sent + " processes of type " + type + " on " + node;
    }

    static Thread inBackground(Step step) {
        Thread thread = new Thread(
                () -> {
                    try {
                        step.run();
                    } catch (Exception | AssertionError e) {
                        System.out.println("interrupted by the fault: " + e.getMessage());
                    }
                },
                "fault");
        thread.start();
        return thread;
    }
}
