package org.pgraft.harness;

import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;

/** A cluster of test nodes. Closing it stops the servers and deletes their files. */
public final class TestCluster implements AutoCloseable {
    /** Errors of a server that is down, starting or stopping. */
    private static final Set<String> NO_CONNECTION = Set.of("08001", "08006", "57P01", "57P03");

    private static boolean described;

    private final Backend backend;
    private final List<TestNode> nodes = Collections.synchronizedList(new ArrayList<>());

    /** Empty if the servers have none, or get them from the program pgraft. */
    private volatile Optional<MemberCredentials> credentials = Optional.empty();

    private TestCluster(Backend backend) {
        this.backend = backend;
        describe(backend);
        OpenClusters.add(this);
    }

    private static synchronized void describe(Backend backend) {
        if (!described) {
            described = true;
            System.out.println("test nodes: " + backend.describe());
        }
    }

    /** Starts a cluster with {@code pgraft.initial_cluster}, and waits for a leader. */
    public static TestCluster started(int size) throws Exception {
        return started(size, Map.of());
    }

    /** As above, with additional settings for every node. */
    public static TestCluster started(int size, Map<String, String> settings) throws Exception {
        TestCluster cluster = prepared(size, settings);
        try {
            cluster.bootstrap();
            return cluster;
        } catch (Exception | Error e) {
            cluster.closeAfterFailure(e);
            throw e;
        }
    }

    /** Creates nodes with {@code pgraft.initial_cluster}, without starting them. */
    public static TestCluster prepared(int size, Map<String, String> settings) throws Exception {
        return prepared(size, settings, Build.plain());
    }

    /** As above, with the binaries of another build. */
    public static TestCluster prepared(int size, Map<String, String> settings, Build build) throws Exception {
        return prepared(size, settings, build, TestNode::init);
    }

    /** Creates the data directory of a node. */
    interface Initializer {
        void init(TestNode node) throws Exception;
    }

    static TestCluster prepared(int size, Map<String, String> settings, Build build, Initializer initializer)
            throws Exception {
        TestCluster cluster = new TestCluster(Backend.open(build));
        try {
            cluster.createNamed(size, settings, initializer);
            return cluster;
        } catch (Exception | Error e) {
            cluster.closeAfterFailure(e);
            throw e;
        }
    }

    /** Gives {@link MemberCredentials} to all nodes before their first start, and to later members. */
    public void secure() throws IOException {
        credentials = Optional.of(MemberCredentials.create());
        nodes().forEach(this::installCredentials);
    }

    void installCredentials(TestNode node) {
        credentials.ifPresent(shared -> shared.install(node));
    }

    /** Gives a stopped server a certificate for a host name instead of its address. */
    public void certify(TestNode node, String host) {
        credentials.ifPresent(shared -> shared.write(node, host));
    }

    /** Creates nodes with {@code pgraft.initial_cluster}, which also lists all earlier nodes. */
    List<TestNode> createNamed(int count, Map<String, String> settings, Initializer initializer) throws Exception {
        List<TestNode> created = createNodes(count, initializer);
        String members = nodes().stream().map(TestNode::initialClusterEntry).collect(Collectors.joining(","));
        for (TestNode node : created) {
            node.set("pgraft.name", node.name());
            node.set("pgraft.listen_address", node.host().address());
            node.set("pgraft.initial_cluster", members);
            settings.forEach(node::set);
        }
        return created;
    }

    /** Starts nodes that are not members of a cluster and wait to be added. Each has an id, an address and a port. */
    public static TestCluster waiting(int size) throws Exception {
        TestCluster cluster = new TestCluster(Backend.open(Build.plain()));
        try {
            cluster.createWaitingNodes(size);
            cluster.startAll();
            return cluster;
        } catch (Exception | Error e) {
            cluster.closeAfterFailure(e);
            throw e;
        }
    }

    /** Starts another node that waits to be added. */
    public TestNode addWaitingNode() throws Exception {
        return addWaitingNode(Map.of());
    }

    /** As above, with additional settings. */
    public TestNode addWaitingNode(Map<String, String> settings) throws Exception {
        TestNode node = createWaitingNodes(1).get(0);
        settings.forEach(node::set);
        node.start();
        node.awaitState("WAITING");
        return node;
    }

    /** Starts a server that does not preload pgraft. */
    public static TestCluster withoutPreload() throws Exception {
        TestCluster cluster = new TestCluster(Backend.open(Build.plain()));
        try {
            TestNode node = cluster.createNodes(1, TestNode::init).get(0);
            node.unset("shared_preload_libraries");
            node.startServer();
            return cluster;
        } catch (Exception | Error e) {
            cluster.closeAfterFailure(e);
            throw e;
        }
    }

    /** A cluster without nodes. */
    static TestCluster empty() throws Exception {
        return new TestCluster(Backend.open(Build.plain()));
    }

    /** Adds and starts a node as after the installation of the packages. */
    TestNode addPlainNode() throws Exception {
        TestNode node = createNodes(1, TestNode::initSeparately).get(0);
        startPlain(node);
        return node;
    }

    static void startPlain(TestNode node) throws InterruptedException {
        node.unset("shared_preload_libraries");
        node.unset("pgraft.allow_insecure");
        node.set("unix_socket_directories", node.host().directory());
        node.startServer();
    }

    /** Starts a server without pgraft in the same network. It is not one of {@link #nodes}. */
    public TestNode addServer(String name, Map<String, String> settings) throws Exception {
        TestNode server = new TestNode(0, backend.host(name));
        server.init();
        server.unset("shared_preload_libraries");
        settings.forEach(server::set);
        server.startServer();
        return server;
    }

    /** Adds a machine without a server to the network. */
    public TestNode addMachine(String name) {
        return new TestNode(0, backend.host(name));
    }

    private List<TestNode> createWaitingNodes(int count) throws Exception {
        List<TestNode> created = createNodes(count, TestNode::init);
        inParallel(created, node -> {
            installCredentials(node);
            node.set("pgraft.node_id", Integer.toString(node.number()));
            node.set("pgraft.listen_address", node.host().address());
            node.set("pgraft.address", node.host().address());
            node.set("pgraft.port", Integer.toString(node.host().raftPort()));
            // pgraft_init() first listens for members of an existing cluster, and the machine may be busy
            node.set("pgraft.command_timeout", "30s");
            return null;
        });
        return created;
    }

    List<TestNode> createNodes(int count, Initializer initializer) throws Exception {
        List<Integer> numbers = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            numbers.add(nodes.size() + i);
        }
        List<TestNode> created = inParallel(numbers, number -> {
            TestNode node = new TestNode(number, backend.host("n" + number));
            initializer.init(node);
            return node;
        });
        nodes.addAll(created);
        return created;
    }

    void closeAfterFailure(Throwable cause) {
        cause.addSuppressed(new IllegalStateException("server logs:\n" + logs(60)));
        close();
    }

    /** Starts all nodes in parallel. */
    public void startAll() throws Exception {
        inParallel(nodes(), node -> {
            node.start();
            return null;
        });
    }

    /**
     * Starts all nodes for the first time, and waits until the cluster tolerates the loss of any of them. That is the
     * case when every member has log entries, see docs/explanation/guarantees-and-limits.md.
     *
     * @return the leader
     */
    public TestNode bootstrap() throws Exception {
        startAll();
        TestNode leader = leader();
        for (TestNode node : nodes()) {
            node.awaitState("RUNNING");
            Await.until(node + " has log entries", () -> node.number("SELECT pgraft_get_applied_index()") > 0);
        }
        return leader;
    }

    public List<TestNode> nodes() {
        synchronized (nodes) {
            return List.copyOf(nodes);
        }
    }

    /** The node with the given id, starting at 1. */
    public TestNode node(int number) {
        return nodes.get(number - 1);
    }

    /** All nodes except the given ones. */
    public List<TestNode> others(TestNode... without) {
        return nodes().stream()
                .filter(node -> !Arrays.asList(without).contains(node))
                .toList();
    }

    /** Waits until there is exactly one leader, and returns it. */
    public TestNode leader() throws InterruptedException {
        return leaderAmong(nodes());
    }

    /** Waits until exactly one of the given nodes is the leader, and returns it. */
    public static TestNode leaderAmong(List<TestNode> candidates) throws InterruptedException {
        return Await.value(
                "one leader among " + candidates,
                () -> {
                    List<TestNode> leaders = new ArrayList<>();
                    for (TestNode node : candidates) {
                        if (isLeader(node)) {
                            leaders.add(node);
                        }
                    }
                    return leaders.size() == 1 ? leaders.get(0) : null;
                },
                node -> true);
    }

    /** A server that does not accept connections is not a leader. */
    private static boolean isLeader(TestNode node) throws SQLException {
        try {
            return node.leads();
        } catch (SQLException e) {
            if (NO_CONNECTION.contains(e.getSQLState())) {
                return false;
            }
            throw e;
        }
    }

    /** Returns a follower. */
    public TestNode follower() throws InterruptedException {
        return others(leader()).get(0);
    }

    /** Waits until the local store of a node has a value. */
    public static void awaitLocal(TestNode node, String key, String value) throws InterruptedException {
        Await.until(node + " has " + key + " = " + value, () -> value.equals(node.localGet(key)));
    }

    /** Waits until all nodes report the same leader, and returns its id. */
    public int agreedLeader() throws InterruptedException {
        return Await.value(
                "all nodes report the same leader",
                () -> {
                    List<Long> reported = new ArrayList<>();
                    for (TestNode node : nodes()) {
                        reported.add(node.number("SELECT pgraft_get_leader()"));
                    }
                    return reported.stream().distinct().count() == 1
                            ? reported.get(0).intValue()
                            : 0;
                },
                id -> id != 0);
    }

    /** The reason why nodes of this cluster cannot be isolated; empty if they can. */
    public Optional<String> isolationObstacle() {
        return nodes.get(0).host().isolationObstacle();
    }

    /** Drops all packets between a node and the others. Clients can still connect. */
    public void isolate(TestNode node) {
        node.host().isolateFrom(others(node).stream().map(TestNode::host).toList());
    }

    /** The reason why {@link #losePackets} does not work; empty if it does. */
    public Optional<String> packetLossObstacle() {
        return isolationObstacle().or(() -> {
            NodeHost host = node(1).host();
            String rule = "-A INPUT -s 192.0.2.1 -m statistic --mode random --probability 0.5";
            if (host.firewall(rule.split(" ")).status() != 0) {
                return Optional.of("iptables does not support the match \"statistic\"");
            }
            host.heal();
            return Optional.empty();
        });
    }

    /** Drops packets between all nodes with a given probability. Clients are not affected. */
    public void losePackets(double probability) {
        for (TestNode node : nodes()) {
            node.host().dropSomeFrom(others(node).stream().map(TestNode::host).toList(), probability);
        }
    }

    /** Repairs the network. */
    public void heal() {
        nodes().forEach(node -> node.host().heal());
    }

    /** Waits until all nodes have caught up, and asserts that their stores have the same hash. */
    public void assertSameStores() throws Exception {
        assertSameStores(nodes());
    }

    /** As above, for the given nodes, which must include the leader. */
    public static void assertSameStores(List<TestNode> members) throws Exception {
        TestNode leader = leaderAmong(members);
        // the test may have set a short pgraft.command_timeout
        Await.until("the last write succeeds", () -> {
            leader.put("same-stores", "checked");
            return true;
        });
        long revision = leader.number("SELECT pgraft_kv_revision()");
        List<String> hashes = inParallel(members, node -> {
            Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
            return node.text("SELECT hash FROM pgraft_kv_hash(?)", revision);
        });
        if (hashes.stream().distinct().count() != 1) {
            throw new AssertionError("the stores differ at revision " + revision + ", hashes: " + hashes);
        }
    }

    /** Returns the last lines of all server logs. */
    public String logs(int lines) {
        StringBuilder text = new StringBuilder();
        for (TestNode node : nodes()) {
            text.append("---- ")
                    .append(node.name())
                    .append(" ----\n")
                    .append(node.logTail(lines))
                    .append('\n');
        }
        return text.toString();
    }

    @Override
    public void close() {
        OpenClusters.remove(this);
        backend.close();
    }

    /** A task with a result. */
    @FunctionalInterface
    public interface Task<A, B> {
        B apply(A argument) throws Exception;
    }

    /** Runs a task for each argument in parallel, and returns the results in the order of the arguments. */
    public static <A, B> List<B> inParallel(List<A> arguments, Task<A, B> task) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(Math.max(1, arguments.size()));
        try {
            List<Callable<B>> calls = new ArrayList<>();
            for (A argument : arguments) {
                calls.add(() -> task.apply(argument));
            }
            List<B> results = new ArrayList<>();
            for (Future<B> future : threads.invokeAll(calls)) {
                results.add(future.get());
            }
            return results;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Exception cause) {
                throw cause;
            }
            throw e;
        } finally {
            threads.shutdown();
        }
    }
}
