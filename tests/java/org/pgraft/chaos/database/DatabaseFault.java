package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import org.pgraft.chaos.Options;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.faults.OldFiles;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Faults of servers with failover. The round ends them with {@link FailoverCluster#repair}. */
enum DatabaseFault {
    KILL_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        cluster.kill(primary);
        hold(random);
        return primary + " killed";
    }),
    KILL_POSTMASTER((cluster, random) -> {
        TestNode primary = cluster.primary();
        cluster.killPostmaster(primary);
        hold(random);
        return "postmaster of " + primary + " killed";
    }),
    KILL_STANDBY((cluster, random) -> {
        TestNode standby = standby(cluster, random);
        cluster.kill(standby);
        hold(random);
        return standby + " killed";
    }),
    KILL_ALL((cluster, random) -> {
        List<Thread> kills = new ArrayList<>();
        cluster.nodes().forEach(node -> kills.add(inBackground(() -> cluster.kill(node))));
        for (Thread kill : kills) {
            kill.join();
        }
        return "all killed";
    }),
    POWER_CUT_PRIMARY((cluster, random) -> {
        String lost = cutPower(cluster, List.of(cluster.primary()), () -> hold(random));
        hold(random);
        return lost;
    }),
    /** In half of the rounds, the power fails during or after a failover. */
    POWER_CUT_ALL((cluster, random) -> cutPower(cluster, cluster.nodes(), () -> {
        if (random.nextBoolean()) {
            cluster.kill(cluster.primary());
        }
        hold(random);
    })),
    KILL_BACKEND((cluster, random) -> signal(cluster.primary(), "client backend", "KILL", 1)),
    KILL_WORKER((cluster, random) -> signalWorker(cluster.primary(), "KILL")),
    STOP_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        cluster.stop(primary, "fast");
        hold(random);
        return primary + " stopped";
    }),
    SWITCHOVER((cluster, random) -> {
        TestNode old = cluster.primary();
        return old + " handed over to " + switchOver(cluster);
    }),
    /** A server fails while the primary is changing. */
    KILL_DURING_SWITCHOVER((cluster, random) -> {
        TestNode killed = random.nextBoolean() ? cluster.primary() : standby(cluster, random);
        Thread switchover = inBackground(() -> switchOver(cluster));
        Thread.sleep(random.nextInt(2_000));
        cluster.kill(killed);
        switchover.join();
        hold(random);
        return killed + " killed during a switchover";
    }),
    FULL_DISK((cluster, random) -> breakDisk(anyNode(cluster, random), FaultyDisk::fillAll, "full", random)),
    STALL_DISK((cluster, random) -> breakDisk(anyNode(cluster, random), FaultyDisk::stall, "stalled", random)),
    /** A standby is removed and added again, and the primary fails meanwhile. */
    CHANGE_MEMBERS((cluster, random) -> {
        TestNode primary = cluster.primary();
        TestNode removed = standby(cluster, random);
        change(cluster, "SELECT pgraft_remove_node(" + removed.number() + ")");
        cluster.stop(removed, "fast");
        removed.host()
                .run("rm", "-rf", removed.engineData(), removed.data() + "/pgraft.identity")
                .orFail("rm");
        removed.unset("pgraft.name");
        removed.unset("pgraft.initial_cluster");
        removed.set("pgraft.node_id", Integer.toString(removed.number()));
        removed.set("pgraft.address", removed.host().address());
        cluster.start(removed);
        Thread adding = inBackground(() -> change(cluster, "SELECT pgraft_add_node(" + removed.sqlArguments() + ")"));
        Thread.sleep(random.nextInt(3_000));
        cluster.kill(primary);
        hold(random);
        cluster.start(primary);
        adding.join();
        return removed + " removed and added, " + primary + " killed";
    }),
    /** The second primary fails while the first one is joining again. */
    TWO_FAILOVERS((cluster, random) -> {
        TestNode first = cluster.primary();
        cluster.kill(first);
        TestNode second = cluster.primary();
        cluster.start(first);
        cluster.kill(second);
        return first + " killed and started, " + second + " killed, " + cluster.primary() + " took over";
    }),
    /**
     * The second primary fails as soon as it has admitted clients. What it has acknowledged must be on another server.
     */
    KILL_NEW_PRIMARY((cluster, random) -> {
        TestNode first = cluster.primary();
        cluster.kill(first);
        TestNode second = cluster.primary();
        cluster.kill(second);
        cluster.start(first);
        return first + " killed, " + second + " killed after its promotion, " + cluster.primary() + " took over";
    }),
    /**
     * A primary that restarts must not show commits that no standby has. Failover is paused meanwhile, because another
     * server would otherwise take over before the engine of this one has started.
     */
    KILL_RESTARTED_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.cluster().others(primary);
        primary.rows("SELECT pgraft_failover_pause()");
        standbys.forEach(standby -> cut(standby, List.of(primary.host()), NodeHost::serverPort));
        // commits are on the primary now, and wait for the standbys
        Thread.sleep(random.nextInt(300, 1_000));
        long promotions = promotions(primary);
        signal(primary, "checkpointer", "KILL", 1);
        Await.until(primary + " is promoted again", () -> promotions(primary) > promotions);
        // time for clients to read; after pgraft.standby_timeout, the primary would continue alone
        Thread.sleep(random.nextInt(1_000, 1_500));
        cluster.kill(primary);
        Await.value(
                "failover is resumed", () -> standbys.get(0).text("SELECT pgraft_failover_resume()"), changed -> true);
        awaitTakeover(cluster);
        return primary + " restarted without its standbys, and was killed";
    }),
    /** The standbys with the latest commits replay them last. An election must wait for one of them. */
    DELAY_REPLAY((cluster, random) -> {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.cluster().others(primary);
        // as many as a commit needs
        List<TestNode> ahead = standbys.subList(0, cluster.nodes().size() / 2);
        List<TestNode> behind = standbys.subList(ahead.size(), standbys.size());
        for (TestNode standby : ahead) {
            signal(standby, "startup", "STOP", 1);
        }
        Thread.sleep(random.nextInt(100, 500));
        behind.forEach(standby -> cut(standby, List.of(primary.host()), NodeHost::serverPort));
        Thread.sleep(random.nextInt(100, 500));
        cluster.kill(primary);
        // The network remains cut, because the host of a killed process can still send what the process has written.
        awaitTakeover(cluster);
        ahead.forEach(cluster::resume);
        return primary + " killed while " + behind + " lacked WAL and " + ahead + " did not replay it";
    }),
    RESTORE_BACKUP((cluster, random) -> restore(cluster, random, OldFiles::baseBackup)),
    RESTORE_SNAPSHOT((cluster, random) -> restore(cluster, random, OldFiles::snapshotOfData)),
    /** An old primary is killed while it is rewound or replaced. */
    KILL_DURING_REJOIN((cluster, random) -> {
        TestNode old = cluster.primary();
        cluster.kill(old);
        cluster.primary();
        List<Long> times = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            Thread start = inBackground(() -> cluster.start(old));
            long time = random.nextInt(200, 5_000);
            Thread.sleep(time);
            // it would otherwise remove the killed server from those that must be started again
            start.interrupt();
            start.join();
            cluster.kill(old);
            times.add(time);
        }
        return old + " killed, then started and killed after " + times + " ms";
    }),
    /** A standby forgets what it has promised, if it does not store it. */
    RESTART_STANDBY_DURING_ELECTION((cluster, random) -> {
        TestNode primary = cluster.primary();
        TestNode standby = standby(cluster, random);
        cluster.kill(primary);
        Thread.sleep(random.nextInt(2_000));
        cluster.kill(standby);
        cluster.start(standby);
        return primary + " killed, " + standby + " killed and started";
    }),
    ISOLATE_PRIMARY((cluster, random) -> isolate(cluster, cluster.primary(), random)),
    /**
     * For the others, the processes of the primary seem to have ended. But its clients can read until its lease
     * expires.
     */
    REFUSE_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        cluster.makeLeader(random.nextBoolean() ? primary : standby(cluster, random));
        for (NodeHost other : others(cluster, primary)) {
            primary.host()
                    .firewall(
                            "-A",
                            "INPUT",
                            "-s",
                            other.address(),
                            "-p",
                            "tcp",
                            "-j",
                            "REJECT",
                            "--reject-with",
                            "tcp-reset")
                    .orFail("iptables");
        }
        hold(random);
        return "a firewall of " + primary + " refused the connections of the others";
    }),
    ISOLATE_STANDBY((cluster, random) -> isolate(cluster, standby(cluster, random), random)),
    CUT_RAFT((cluster, random) -> cutPort(cluster, random, NodeHost::raftPort)),
    /**
     * The standbys still receive the WAL of the old primary when another server is elected. They must not confirm it
     * any more.
     */
    CUT_RAFT_OF_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.cluster().others(primary);
        long promotions = promotions(standbys);
        cut(primary, others(cluster, primary), NodeHost::raftPort);
        Await.until("a standby is promoted", () -> promotions(standbys) > promotions);
        // time for the clients of the old primary to write
        Thread.sleep(random.nextInt(1_000, 2_000));
        return primary + " could not reach the Raft leader until a standby was promoted";
    }),
    CUT_REPLICATION((cluster, random) -> cutPort(cluster, random, NodeHost::serverPort)),
    ONE_WAY_CUT((cluster, random) -> {
        TestNode node = anyNode(cluster, random);
        List<NodeHost> others = others(cluster, node);
        boolean inbound = random.nextBoolean();
        if (inbound) {
            node.host().dropFrom(others);
        } else {
            node.host().dropTo(others);
        }
        hold(random);
        return node + (inbound ? " cannot receive" : " cannot send");
    }),
    PAUSE_PRIMARY((cluster, random) -> {
        TestNode primary = cluster.primary();
        cluster.pause(primary);
        hold(random);
        return primary + " paused";
    }),
    PAUSE_WORKER((cluster, random) -> {
        String paused = signalWorker(cluster.primary(), "STOP");
        hold(random);
        return paused;
    }),
    PAUSE_POSTMASTER((cluster, random) -> {
        TestNode primary = cluster.primary();
        primary.signal(primary.processes().get(0), "STOP");
        hold(random);
        return "postmaster of " + primary + " paused";
    }),
    PAUSE_RECEIVER((cluster, random) -> {
        String paused = signal(standby(cluster, random), "walreceiver", "STOP", 1);
        TestNode primary = cluster.primary();
        cluster.kill(primary);
        hold(random);
        return paused + ", " + primary + " killed";
    }),
    /** Sessions that stop during a transaction continue after another server was elected. */
    PAUSE_BACKENDS((cluster, random) -> {
        TestNode old = cluster.primary();
        String paused = signal(old, "client backend", "STOP", 3);
        old.host().isolateFrom(others(cluster, old));
        Thread.sleep(random.nextInt(8_000));
        cluster.resume(old);
        hold(random);
        return paused + ", then " + old + " isolated, then the processes continued";
    });

    /** Injects a fault and holds it for some time. */
    private interface Scenario {
        /** Returns a description. */
        String run(FailoverCluster cluster, Random random) throws Exception;
    }

    /** A step of a scenario. */
    private interface Step {
        void run() throws Exception;
    }

    private static final int HOLD_MIN_MILLIS = 200;
    private static final int HOLD_MAX_PER_MIN = 50;

    /** Within this time, another server takes over if it can, also on a busy machine. */
    private static final long TAKEOVER_NANOS = TimeUnit.SECONDS.toNanos(8);

    private final Scenario scenario;

    DatabaseFault(Scenario scenario) {
        this.scenario = scenario;
    }

    String inject(FailoverCluster cluster, Random random) throws Exception {
        return scenario.run(cluster, random);
    }

    /** Whether the fault needs network namespaces or containers. */
    boolean cutsNetwork() {
        return switch (this) {
            case KILL_RESTARTED_PRIMARY,
                    DELAY_REPLAY,
                    ISOLATE_PRIMARY,
                    REFUSE_PRIMARY,
                    ISOLATE_STANDBY,
                    CUT_RAFT,
                    CUT_RAFT_OF_PRIMARY,
                    CUT_REPLICATION,
                    ONE_WAY_CUT,
                    PAUSE_BACKENDS,
                    RESTORE_BACKUP,
                    RESTORE_SNAPSHOT -> true;
            default -> false;
        };
    }

    @Override
    public String toString() {
        return Options.DATABASE + name().toLowerCase(Locale.ROOT);
    }

    /** Returns the faults with the given names; all if there are none. */
    static List<DatabaseFault> named(List<String> names) {
        List<String> unknown = new ArrayList<>(names);
        unknown.removeAll(Arrays.stream(values()).map(DatabaseFault::toString).toList());
        if (!unknown.isEmpty()) {
            throw new IllegalArgumentException(
                    "unknown faults " + unknown + "; valid names: " + Arrays.toString(values()));
        }
        return Arrays.stream(values())
                .filter(fault -> names.isEmpty() || names.contains(fault.toString()))
                .toList();
    }

    /** From 0.2 to 10 seconds, on a logarithmic scale. */
    private static void hold(Random random) throws InterruptedException {
        Thread.sleep((long) (HOLD_MIN_MILLIS * Math.pow(HOLD_MAX_PER_MIN, random.nextDouble())));
    }

    /** Waits until there is a primary again, but not for ever, because a fault can prevent this. */
    private static void awaitTakeover(FailoverCluster cluster) throws InterruptedException {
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
    private static long promotions(TestNode server) {
        return server.logged("database system is ready to accept connections");
    }

    private static long promotions(List<TestNode> servers) {
        return servers.stream().mapToLong(DatabaseFault::promotions).sum();
    }

    /** Retries like an operator, and returns the name of the new primary. */
    private static String switchOver(FailoverCluster cluster) throws InterruptedException {
        return Await.value(
                "another server takes over",
                () -> {
                    try (Session session = cluster.connect()) {
                        return session.text("SELECT pgraft_switchover()");
                    }
                },
                name -> true);
    }

    private static void change(FailoverCluster cluster, String sql) throws InterruptedException {
        Await.until(sql, () -> {
            try (Session session = cluster.connect(30)) {
                return session.truth(sql);
            }
        });
    }

    private static String breakDisk(TestNode node, Consumer<FaultyDisk> fault, String result, Random random)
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
    private static String cutPower(FailoverCluster cluster, List<TestNode> servers, Step step) throws Exception {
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
    private static String restore(FailoverCluster cluster, Random random, Function<TestNode, OldFiles> copy)
            throws Exception {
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

    private static TestNode standby(FailoverCluster cluster, Random random) throws InterruptedException {
        List<TestNode> standbys = cluster.standbys();
        return standbys.get(random.nextInt(standbys.size()));
    }

    private static TestNode anyNode(FailoverCluster cluster, Random random) throws InterruptedException {
        return random.nextInt(3) == 0 ? standby(cluster, random) : cluster.primary();
    }

    private static List<NodeHost> others(FailoverCluster cluster, TestNode node) {
        return cluster.cluster().others(node).stream().map(TestNode::host).toList();
    }

    private static String isolate(FailoverCluster cluster, TestNode node, Random random) throws InterruptedException {
        node.host().isolateFrom(others(cluster, node));
        hold(random);
        return node + " isolated";
    }

    /** Drops the packets between one server and the others from and to a port. Clients can still connect. */
    private static String cutPort(FailoverCluster cluster, Random random, ToIntFunction<NodeHost> port)
            throws Exception {
        TestNode node = anyNode(cluster, random);
        cut(node, others(cluster, node), port);
        hold(random);
        return "port " + port.applyAsInt(node.host()) + " cut between " + node + " and the others";
    }

    private static void cut(TestNode node, List<NodeHost> others, ToIntFunction<NodeHost> port) {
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

    private static String signalWorker(TestNode node, String signal) throws InterruptedException {
        node.signal(node.worker(), signal);
        return signal + " sent to the worker of " + node;
    }

    /** Sends a signal to some processes of a type. */
    private static String signal(TestNode node, String type, String signal, int count) throws Exception {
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

    private static Thread inBackground(Step step) {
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
