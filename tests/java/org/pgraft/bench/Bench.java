package org.pgraft.bench;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * The environment of the measurements: options, a cluster of three pgraft nodes, and one of three etcd servers if etcd
 * is installed. Both use fsync. Clients run on the host of the leader.
 */
final class Bench implements AutoCloseable {
    static final int VALUE_BYTES = 256;
    private static final int LITERAL_BYTES_MAX = 65_536;
    static final long KEYS = 1000;
    private static final int NODES = 3;

    private final Options options;
    private final TestCluster cluster;
    private final Etcd etcd;
    private final List<String> rows = new ArrayList<>();

    private Bench(Options options, TestCluster cluster, Etcd etcd) {
        this.options = options;
        this.cluster = cluster;
        this.etcd = etcd;
    }

    static Bench started(Options options) throws Exception {
        TestCluster cluster = TestCluster.started(NODES, settings(options));
        try {
            return new Bench(options, cluster, Etcd.obstacle().isEmpty() ? Etcd.started(NODES) : null);
        } catch (Exception | Error e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * Server settings: enough connections for the clients, and the settings from the options. All others are defaults.
     */
    Map<String, String> settings() {
        return settings(options);
    }

    static Map<String, String> settings(Options options) {
        Map<String, String> settings =
                new HashMap<>(Map.of("fsync", "on", "max_connections", "600", "shared_buffers", "128MB"));
        settings.putAll(options.settings());
        return settings;
    }

    Options options() {
        return options;
    }

    TestCluster cluster() {
        return cluster;
    }

    Optional<Etcd> etcd() {
        return Optional.ofNullable(etcd);
    }

    /** Runs pgbench on the leader. */
    PgBench atLeader() throws Exception {
        return new PgBench(cluster.leader());
    }

    /** Script that puts a random key with a value of the given size. */
    static String put(long keys, int valueBytes) {
        // The script is an argument of a command, whose length is limited.
        String value = valueBytes <= LITERAL_BYTES_MAX
                ? "'" + "v".repeat(valueBytes) + "'"
                : "repeat('v', " + valueBytes + ")";
        return "\\set k random(1, " + keys + ")\nSELECT pgraft_kv_put('bench/' || :k::text, " + value + ")";
    }

    /** Writes all keys, so that every get finds a value. */
    static void fill(TestNode node, long keys, int valueBytes) throws Exception {
        final long portion = 1000;
        try (Session session = node.connect()) {
            for (long first = 1; first <= keys; first += portion) {
                session.run(
                        "SELECT pgraft_kv_put_many(array_agg('bench/' || k), array_agg(repeat('v', ?::int)))"
                                + " FROM generate_series(?::bigint, ?::bigint) k",
                        valueBytes,
                        first,
                        Math.min(keys, first + portion - 1));
            }
        }
    }

    /** A load for {@link #alternating}. */
    @FunctionalInterface
    interface Load {
        Sample run() throws Exception;
    }

    /**
     * Runs the loads alternately, so that other activity on the machine affects all of them equally. Fails if a
     * follower receives no log entries, because writes are faster then.
     */
    List<List<Sample>> alternating(List<Load> loads) throws Exception {
        List<List<Sample>> samples = new ArrayList<>();
        loads.forEach(load -> samples.add(new ArrayList<>()));
        for (int repetition = 0; repetition < options.repetitions(); repetition++) {
            for (int i = 0; i < loads.size(); i++) {
                long before = lastLogIndex(cluster.leader());
                samples.get(i).add(loads.get(i).run());
                requireFollowers(before);
            }
        }
        return samples;
    }

    private void requireFollowers(long before) throws Exception {
        long end = lastLogIndex(cluster.leader());
        for (TestNode node : cluster.nodes()) {
            requireEntries(node.toString(), before, end, lastLogIndex(node));
        }
    }

    /**
     * Checks that a member has half of the entries that the leader has appended during a run.
     *
     * @param before end of the leader's log before the run
     * @param end end of the leader's log after the run
     * @param last end of the member's log
     */
    static void requireEntries(String member, long before, long end, long last) {
        long middle = before + (end - before) / 2;
        if (last < middle) {
            throw new IllegalStateException(
                    member + " did not take part: its log ends at " + last + ", not after " + middle);
        }
    }

    private static long lastLogIndex(TestNode node) throws SQLException {
        return node.number("SELECT last_log_index FROM pgraft_node_status()");
    }

    void add(Row row) {
        rows.add(Report.line(row));
        System.out.println(Report.line(row));
    }

    List<String> rows() {
        return List.copyOf(rows);
    }

    @Override
    public void close() {
        if (etcd != null) {
            etcd.close();
        }
        cluster.close();
    }
}
