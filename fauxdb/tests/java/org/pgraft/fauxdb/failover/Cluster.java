package org.pgraft.fauxdb.failover;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;

/** A pgraft cluster of three local servers, each with an instance of FauxDB that requires a login. */
final class Cluster implements AutoCloseable {
    static final List<String> NODES = List.of("n1", "n2", "n3");

    private final Path directory = Files.createTempDirectory("fauxdb-cluster");
    private final Path settings = directory.resolve("fauxdb.conf");
    private final Map<String, String> postgresPorts = new HashMap<>();
    private final Map<String, Integer> ports = new HashMap<>();
    private final Map<String, TestFauxdb> instances = new HashMap<>();
    private String superuserPassword;

    Cluster() throws IOException {}

    void start() throws IOException {
        // Below the ports of outgoing connections, so that the port of a stopped server remains free.
        Programs.run(List.of(
                "tests/failover/create_cluster", directory.toString(), "--port", "25431", "--peer-port", "25701"));
        for (String node : NODES) {
            postgresPorts.put(node, control("sandbox", "psql", node, "-XAtqc", "SHOW port"));
            ports.put(node, Integer.parseInt(postgresPorts.get(node)) + 100);
        }
        superuserPassword =
                Files.readString(directory.resolve("cluster/password")).strip();
        String primary = primary();
        Programs.run(List.of(
                "env",
                "PGHOST=127.0.0.1",
                "PGPORT=" + postgresPorts.get(primary),
                "PGUSER=postgres",
                "PGPASSWORD=" + superuserPassword,
                "bin/fauxdb",
                "setup",
                settings.toString(),
                "authentication=on",
                "members=" + members(),
                "member=" + address(primary)));
        sql("CREATE ROLE shop LOGIN PASSWORD 'secret'; GRANT fauxdb_users TO shop; GRANT CREATE ON DATABASE"
                + " fauxdb TO"
                + " shop");
        control("sandbox", "psql", primary, "-d", "fauxdb", "-XAtqc", "SELECT fauxdb.enable_change_streams()");
        NODES.forEach(this::startInstance);
        awaitStandbys();
    }

    String address(String node) {
        return "127.0.0.1:" + ports.get(node);
    }

    private String members() {
        return NODES.stream().map(this::address).collect(Collectors.joining(","));
    }

    String uri() {
        return "mongodb://shop:secret@" + members() + "/shop?replicaSet=pgraft";
    }

    String directUri(String node) {
        return "mongodb://shop:secret@" + address(node) + "/shop?directConnection=true";
    }

    /** Runs the program pgraft. */
    String control(String... arguments) {
        return Programs.run(Stream.concat(
                        Stream.of("env", "PGRAFT_SANDBOX=" + directory + "/cluster", directory + "/pgraft"),
                        Stream.of(arguments))
                .toList());
    }

    /**
     * Runs statements on the primary, as soon as there is one. The program pgraft would need much more CPU time. Only a
     * failed login is repeated: psql gives up if a server that restarts closes the connection.
     */
    String sql(String statements) {
        return Programs.run(List.of(
                "env",
                "PGHOST=127.0.0.1,127.0.0.1,127.0.0.1",
                "PGPORT=" + String.join(",", postgresPorts.values()),
                "PGUSER=postgres",
                "PGPASSWORD=" + superuserPassword,
                "PGTARGETSESSIONATTRS=read-write",
                "timeout",
                "90",
                "sh",
                "-c",
                """
                psql=$("$PG_CONFIG" --bindir)/psql
                { until problem=$("$psql" -XAtqc "$0" 2>&1 >&3); do
                    case $problem in
                    "psql: error: connection to server at"*) sleep 0.2 ;;
                    *) echo "$problem" >&2 && exit 1 ;;
                    esac
                done; } 3>&1
                """,
                statements));
    }

    String primary() {
        return sql("SHOW cluster_name");
    }

    String standby() {
        String primary = primary();
        return NODES.stream().filter(node -> !node.equals(primary)).findFirst().orElseThrow();
    }

    long epoch() {
        return Long.parseLong(sql("SELECT max(epoch) FROM pgraft.failover_history"));
    }

    void startInstance(String node) {
        instances.put(
                node,
                new TestFauxdb(
                        ports.get(node),
                        "jdbc:postgresql://127.0.0.1:" + postgresPorts.get(node) + "/fauxdb?sslmode=disable",
                        "postgres_password=" + password(),
                        "authentication=on",
                        // So some commands run alone, and some in groups.
                        "group_threshold=1",
                        "members=" + members(),
                        "member=" + address(node),
                        "metrics_port=" + (ports.get(node) + 100)));
    }

    /** The number of writes that wait for their write concern. */
    long waitingWrites(String node) {
        return TestFauxdb.metric(ports.get(node) + 100, "fauxdb_write_concern_waits");
    }

    private String password() {
        return Programs.run(List.of("sed", "-n", "s/^postgres_password = //p", settings.toString()));
    }

    /** The IDs of the processes of a PostgreSQL server, first the postmaster. */
    List<Long> serverProcesses(String node) {
        long postmaster = Long.parseLong(
                Programs.run(List.of("head", "-n", "1", directory + "/cluster/" + node + "/postmaster.pid")));
        List<Long> pids = new ArrayList<>(List.of(postmaster));
        ProcessHandle.of(postmaster).orElseThrow().children().forEach(child -> pids.add(child.pid()));
        return pids;
    }

    long instanceProcess(String node) {
        return instances.get(node).pid();
    }

    /** Sends a signal to all processes at once. Sessions may have ended since they were listed. */
    static void signal(String name, List<Long> pids) {
        Programs.run(List.of(
                "bash",
                "-c",
                "kill -" + name + " " + pids.stream().map(String::valueOf).collect(Collectors.joining(" "))
                        + " || true"));
    }

    /** Waits until the cluster can lose its primary again. */
    void awaitStandbys() {
        Programs.await(
                "two standbys stream and count for commits",
                () -> sql("SELECT count(*) FROM pgraft.failover_status"
                                + " WHERE role = 'standby' AND state = 'streaming' AND synchronous")
                        .equals("2"));
    }

    /** Keeps the logs of the servers in target/logs. */
    @Override
    public void close() {
        instances.values().forEach(TestFauxdb::close);
        if (Files.exists(directory.resolve("cluster/cluster.conf"))) {
            control("sandbox", "stop", "--mode", "immediate");
            Programs.run(List.of(
                    "bash",
                    "-c",
                    "mkdir -p target/logs && cp \"$0\"/cluster/*.log target/logs/",
                    directory.toString()));
        }
        Programs.run(List.of("rm", "-rf", directory.toString()));
    }
}
