package org.pgraft.chaos.database;

import static org.pgraft.chaos.database.FaultSteps.anyNode;
import static org.pgraft.chaos.database.FaultSteps.awaitTakeover;
import static org.pgraft.chaos.database.FaultSteps.breakDisk;
import static org.pgraft.chaos.database.FaultSteps.cut;
import static org.pgraft.chaos.database.FaultSteps.cutPort;
import static org.pgraft.chaos.database.FaultSteps.cutPower;
import static org.pgraft.chaos.database.FaultSteps.hold;
import static org.pgraft.chaos.database.FaultSteps.inBackground;
import static org.pgraft.chaos.database.FaultSteps.isolate;
import static org.pgraft.chaos.database.FaultSteps.others;
import static org.pgraft.chaos.database.FaultSteps.promotions;
import static org.pgraft.chaos.database.FaultSteps.restore;
import static org.pgraft.chaos.database.FaultSteps.signal;
import static org.pgraft.chaos.database.FaultSteps.signalWorker;
import static org.pgraft.chaos.database.FaultSteps.standby;
import static org.pgraft.chaos.database.FaultSteps.switchOver;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.pgraft.chaos.Options;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.faults.OldFiles;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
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
    JOIN((cluster, random) -> new MemberCommands(cluster, random).rejoin()),
    REPLACE((cluster, random) -> new MemberCommands(cluster, random).replace()),
    ROTATE((cluster, random) -> new MemberCommands(cluster, random).rotate()),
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
}
