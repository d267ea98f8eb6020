package org.pgraft.chaos.database;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import org.pgraft.chaos.Options;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.faults.SlowLink;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.IdleConnections;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Prometheus;
import org.pgraft.harness.Session;
import org.pgraft.harness.StalledClient;
import org.pgraft.harness.TestNode;

/**
 * Faults that make a part slow, and last while a {@link DatabaseFault} happens. They may delay the next primary, but
 * never prevent it. So they end only when clients commit again.
 */
enum LastingFault {
    SLOW_DISK((cluster, random) -> slowDisks(List.of(any(cluster.nodes(), random)), random)),
    SLOW_DISKS((cluster, random) -> slowDisks(cluster.nodes(), random)),
    /** The primary has many dirty buffers. In half of the rounds, a checkpoint has filled the queue of its disk. */
    SATURATED_DISK((cluster, random) -> {
        TestNode primary = cluster.primary();
        try (Session session = primary.connect()) {
            session.run("SET application_name = '" + DatabaseWorkload.SPARED + "'");
            session.run("CREATE TABLE IF NOT EXISTS pages WITH (fillfactor = 10)"
                    + " AS SELECT n, ''::char(800) FROM generate_series(1, 2400) n");
            session.run("CREATE INDEX IF NOT EXISTS even ON pages (n) WHERE n % 2 = 0");
            session.run("CHECKPOINT");
            // A sequential scan would use only a few buffers.
            session.run("SET enable_seqscan = off; UPDATE pages SET n = n WHERE n % 2 = 0");
        }
        CloudDisk disk = new CloudDisk(primary, 150);
        boolean checkpoint = random.nextBoolean();
        if (checkpoint) {
            // Unlike the command CHECKPOINT, this writes at full speed.
            FaultSteps.inBackground(() -> primary.rows("SELECT pg_backup_start('fault', true)"));
            Thread.sleep(random.nextInt(8_000));
        }
        return new Active(
                "150 writes per second on " + primary + (checkpoint ? ", with a checkpoint" : ""), disk::remove);
    }),
    SLOW_NETWORK((cluster, random) -> {
        int millis = random.nextInt(10, 60);
        cluster.nodes().forEach(node -> SlowLink.of(node).delay(millis, millis / 4));
        return new Active(
                "peer ports delayed by " + millis + " ms",
                () -> cluster.nodes().forEach(node -> SlowLink.of(node).restore()));
    }),
    /** TCP repeats the packets, so all ports are slow. */
    LOSSY_NETWORK((cluster, random) -> {
        int percent = random.nextInt(1, 6);
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .dropSomeFrom(
                            cluster.cluster().others(node).stream()
                                    .map(TestNode::host)
                                    .toList(),
                            percent / 100.0);
        }
        return new Active(percent + " % of the packets lost", cluster.cluster()::heal);
    }),
    /** The session keeps a lock, so the replay of this standby waits. */
    STALLED_CLIENT((cluster, random) -> {
        TestNode primary = cluster.primary();
        TestNode standby = any(cluster.standbys(), random);
        primary.rows("CREATE TABLE IF NOT EXISTS dumped AS SELECT 1 AS number");
        cluster.awaitReplay();
        StalledClient client = StalledClient.reading(standby, "dumped");
        primary.rows("DROP TABLE dumped");
        return new Active("a client of " + standby + " stalled", client);
    }),
    FLOOD_PEER_PORT(
            (cluster, random) -> flood(cluster, "peer", node -> node.host().raftPort(), 600)),
    FLOOD_METRICS_PORT((cluster, random) ->
            flood(cluster, "metrics", node -> (int) node.number("SHOW pgraft.metrics_port"), 1200)),
    /** With many more, PostgreSQL itself would refuse all clients. */
    FLOOD_SERVER_PORT(
            (cluster, random) -> flood(cluster, "server", node -> node.host().serverPort(), 100));

    /** After each of these faults, the rules permit a primary without any repair. */
    private static final List<DatabaseFault> CRASHES = List.of(
            DatabaseFault.KILL_PRIMARY,
            DatabaseFault.KILL_POSTMASTER,
            DatabaseFault.POWER_CUT_PRIMARY,
            DatabaseFault.PAUSE_PRIMARY,
            DatabaseFault.STOP_PRIMARY,
            DatabaseFault.SWITCHOVER,
            DatabaseFault.KILL_STANDBY);

    /** An active fault, and the action that ends it. */
    record Active(String description, AutoCloseable end) {}

    private interface Start {
        Active run(FailoverCluster cluster, Random random) throws Exception;
    }

    private interface Port {
        int of(TestNode node) throws SQLException;
    }

    private final Start start;

    LastingFault(Start start) {
        this.start = start;
    }

    /** Begins the fault when each standby can take over. */
    Active begin(FailoverCluster cluster, Random random) throws Exception {
        cluster.awaitRecordedQuorum();
        return start.run(cluster, random);
    }

    /** Chooses what happens while this fault lasts. */
    static DatabaseFault crash(Random random) {
        return any(CRASHES, random);
    }

    /**
     * Whether the fault needs a separate cluster with relays. Relays accept connections that a dead server would
     * refuse.
     */
    boolean needsRelays() {
        return this == SLOW_NETWORK;
    }

    /** Why the fault cannot be injected on a host; empty if it can. */
    Optional<String> obstacle(NodeHost host) {
        return switch (this) {
            case SLOW_NETWORK -> SlowLink.obstacle(host);
            case LOSSY_NETWORK -> host.isolationObstacle();
            case SATURATED_DISK -> CloudDisk.obstacle();
            default -> Optional.empty();
        };
    }

    /** Prepares servers that have not been started yet. */
    static void prepare(List<TestNode> nodes, boolean relays) throws IOException, InterruptedException {
        Prometheus.enableMetrics(nodes);
        for (TestNode node : nodes) {
            // the usual limit of a service, which a flood exceeds
            node.setLauncher(List.of("prlimit", "--nofile=1024"));
            // A shutdown waits this long for the connections of a flood.
            node.set("authentication_timeout", "20s");
            if (relays && SlowLink.obstacle(node.host()).isEmpty()) {
                SlowLink.install(node);
            }
        }
    }

    @Override
    public String toString() {
        return Options.DATABASE + name().toLowerCase(Locale.ROOT);
    }

    private static Active slowDisks(List<TestNode> nodes, Random random) throws SQLException {
        Duration fsync = Duration.ofMillis(random.nextInt(100, 1201));
        for (TestNode node : nodes) {
            // Otherwise the next checkpoint syncs each file that the earlier rounds have changed.
            node.rows("CHECKPOINT");
        }
        nodes.forEach(node -> FaultyDisk.of(node).slowDown(fsync));
        return new Active(
                "fsyncs of " + fsync.toMillis() + " ms on " + nodes,
                () -> nodes.forEach(node -> FaultyDisk.of(node).repair()));
    }

    private static Active flood(FailoverCluster cluster, String name, Port port, int perNode) throws Exception {
        List<InetSocketAddress> addresses = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            addresses.add(new InetSocketAddress(node.host().address(), port.of(node)));
        }
        IdleConnections connections = new IdleConnections(addresses, perNode * addresses.size(), new byte[0]);
        connections.awaitOpen();
        return new Active(perNode + " idle connections to each " + name + " port", connections);
    }

    private static <T> T any(List<T> choices, Random random) {
        return choices.get(random.nextInt(choices.size()));
    }
}
