package org.pgraft.harness;

import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The machine of an application, on which {@code pgraft pooler} runs. The application has the role {@code app} with an
 * empty schema of the same name. The servers require passwords from this role and from that of the pooler.
 */
public final class TestPooler implements AutoCloseable {
    public static final String ROLE = "pgraft_pooler_test";
    private static final String PASSWORD = "secret";
    private static final AtomicInteger MACHINES = new AtomicInteger();

    private final FailoverCluster cluster;
    private final TestNode machine;
    private final NodeHost host;
    private final String directory;
    private final String name;
    private final int sessionPort = Ports.take();
    private boolean preparesStatements;

    /** Empty for the addresses of all servers. */
    private List<String> addresses = List.of();

    private TestPooler(FailoverCluster cluster, String name) {
        this.cluster = cluster;
        this.name = name;
        this.machine = cluster.cluster().addMachine("app" + MACHINES.incrementAndGet());
        this.host = machine.host();
        this.directory = host.directory() + "/pooler";
    }

    /** Creates the machine and the role of the application. */
    public static TestPooler prepared(FailoverCluster cluster) throws Exception {
        String line = "host all app," + ROLE + ",pgraft_pooler_second all scram-sha-256";
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run(
                            "sh",
                            "-c",
                            "grep -qx \"$1\" \"$2\" || sed -i \"1i $1\" \"$2\"",
                            "sh",
                            line,
                            node.data() + "/pg_hba.conf")
                    .orFail("sed");
            node.reload();
        }
        return withoutAccess(cluster);
    }

    /** As above, but does not change the access rules. */
    public static TestPooler withoutAccess(FailoverCluster cluster) throws Exception {
        try (Session session = cluster.awaitSession()) {
            // A session that a switchover has ended leaves its temporary tables.
            if (session.truth("SELECT to_regrole('app') IS NOT NULL")) {
                session.run("DROP OWNED BY app CASCADE; DROP ROLE app");
            }
            session.run("CREATE ROLE app LOGIN PASSWORD '" + PASSWORD + "'");
            session.run("CREATE SCHEMA AUTHORIZATION app");
        }
        cluster.awaitReplay();
        Await.until(
                "earlier poolers have left",
                () -> cluster.primary().number("SELECT count(*) FROM pgraft.poolers") == 0);
        return new TestPooler(cluster, "test");
    }

    /** As above, and starts the pooler. */
    public static TestPooler started(FailoverCluster cluster, String... options) throws Exception {
        TestPooler pooler = prepared(cluster);
        pooler.start(options);
        return pooler;
    }

    /** Starts a pooler on another machine, for the same application. */
    public TestPooler startSecond() throws Exception {
        TestPooler second = new TestPooler(cluster, "second");
        second.start();
        return second;
    }

    /** Lets the next setup name only this server. */
    public TestPooler knowing(TestNode server) {
        return knowing(server.host().clientAddress());
    }

    /** As above, with its host and port. */
    public TestPooler knowing(String address) {
        addresses = List.of(address);
        return this;
    }

    /** Runs {@code pgraft pooler setup}, by default with the addresses of all servers. */
    public Output setUp(String... options) {
        List<String> command = new ArrayList<>(List.of(
                host.binaries() + "/pgraft",
                "pooler",
                "setup",
                "--yes",
                "--dir",
                directory,
                "--name",
                name,
                "--listen",
                host.address(),
                "--port",
                Integer.toString(host.serverPort()),
                "--read-port",
                Integer.toString(host.raftPort()),
                "--session-port",
                Integer.toString(sessionPort)));
        command.addAll(List.of(options));
        if (!command.contains("--user") && !command.contains("--token-file")) {
            command.addAll(List.of("--user", "postgres"));
        }
        command.addAll(
                addresses.isEmpty()
                        ? cluster.nodes().stream()
                                .map(node -> node.host().clientAddress())
                                .toList()
                        : addresses);
        return host.run(command.toArray(String[]::new));
    }

    /** Sets up and starts the pooler, and waits until it works. */
    public void start(String... options) throws Exception {
        preparesStatements = !setUp(options).orFail("setup").text().contains("does not support prepared statements");
        run();
    }

    /** Starts a pooler that is set up, and waits until it works. */
    public void run() throws InterruptedException {
        launch();
        await(
                "the agent has started",
                () -> host.run("grep", "-q", "new transactions use", directory + ".log")
                                .status()
                        == 0);
        awaitConnected();
    }

    /** Starts a pooler that is set up, with an empty log, and does not wait. */
    public void launch() {
        host.run(
                        "sh",
                        "-c",
                        "rm -f \"$2.log\"; setsid \"$1\" pooler run --dir \"$2\" >\"$2.log\" 2>&1 &",
                        "sh",
                        host.binaries() + "/pgraft",
                        directory)
                .orFail("run");
    }

    /** Waits until all servers know this pooler, and reads use standbys. */
    public void awaitConnected() throws InterruptedException {
        for (TestNode node : cluster.nodes()) {
            await(
                    "the agent reports to " + node,
                    () -> node.truth("SELECT count(version) = 1 FROM pgraft.poolers WHERE name = '" + name + "'"));
        }
        await("reads use standbys", this::readsFromStandby);
    }

    /** As {@link Await#until}. A failure shows the log of the pooler. */
    public void await(String what, Callable<Boolean> condition) throws InterruptedException {
        try {
            Await.until(what, condition);
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + "\n" + log(), e);
        }
    }

    public TestNode machine() {
        return machine;
    }

    /** False with PgBouncer before 1.21. */
    public boolean preparesStatements() {
        return preparesStatements;
    }

    /** False with PgBouncer before 1.24. */
    public boolean canEndClients() {
        return host.run(
                                "sh",
                                "-c",
                                "{ echo PgBouncer 1.24; PATH=$PATH:/usr/sbin pgbouncer --version | head -n 1; } | sort"
                                        + " -CV")
                        .status()
                == 0;
    }

    /** Connects as the application to the port for the primary. */
    public Session connect() throws SQLException {
        return connect("app", PASSWORD, "postgres");
    }

    /** As above, with another role and database, which can be followed by parameters of the driver. */
    public Session connect(String user, String password, String database) throws SQLException {
        return connect(host.serverPort(), user, password, database);
    }

    /** Connects as the application to the port for reads. */
    public Session connectForReads() throws SQLException {
        return connect(host.raftPort(), "app", PASSWORD, "postgres");
    }

    /** Connects as the application to the port with session pooling. */
    public Session connectForSession() throws SQLException {
        return connectForSession("app", PASSWORD, "postgres");
    }

    /** As above, with another role and database. */
    public Session connectForSession(String user, String password, String database) throws SQLException {
        return connect(sessionPort, user, password, database);
    }

    /** Connects to a server without the pooler, with the same settings of the driver. */
    public Session connectDirectly(TestNode server, String user, String password, String database) throws SQLException {
        return connect(server.host().clientAddress(), user, password, database);
    }

    public boolean readsFromStandby() throws SQLException {
        try (Session session = connectForReads()) {
            return session.truth("SELECT pg_is_in_recovery()");
        }
    }

    private Session connect(int port, String user, String password, String database) throws SQLException {
        return connect(host.address() + ":" + port, user, password, database);
    }

    private Session connect(String address, String user, String password, String database) throws SQLException {
        Properties properties = new Properties();
        properties.setProperty("user", user);
        properties.setProperty("password", password);
        properties.setProperty("socketTimeout", "120");
        properties.setProperty("prepareThreshold", preparesStatements ? "1" : "0");
        return new Session(DriverManager.getConnection("jdbc:postgresql://" + address + "/" + database, properties));
    }

    /** The variables with which libpq connects as the application. */
    public List<String> environment() {
        return List.of(
                "PGHOST=" + host.address(),
                "PGPORT=" + host.serverPort(),
                "PGUSER=app",
                "PGPASSWORD=" + PASSWORD,
                "PGDATABASE=postgres");
    }

    /**
     * Sends a signal to {@code agent}, to the PgBouncer {@code writes}, {@code reads} or {@code sessions}, or to
     * {@code run}, which has started them.
     */
    public void signal(String program, String signal) {
        host.run("bash", "-c", "kill -$1 $(cat \"$2\")", "bash", signal, directory + "/state/" + program + ".pid")
                .orFail("kill");
    }

    /** Runs a shell command in the directory with the sockets of the PgBouncers, and the files of the agent. */
    public void changeState(String script) {
        host.run("sh", "-c", "cd \"$1\" && " + script, "sh", directory + "/state")
                .orFail(script);
    }

    /** The anonymous memory of the agent and of the process that has started it. */
    public double megabytes() {
        double kilobytes = 0;
        for (String program : List.of("agent", "run")) {
            Output pid = host.run("cat", directory + "/state/" + program + ".pid");
            kilobytes += new ProcessUsage(
                            host, Long.parseLong(pid.orFail("cat").text().strip()))
                    .memory()
                    .anonymous();
        }
        return kilobytes / 1024;
    }

    /** Changes a setting of PgBouncer as an operator does. The agent restarts. */
    public void configure(String line) throws InterruptedException {
        String routed = "writes: new transactions use";
        int before = logged(routed);
        machine.write(directory + "/local.ini", line + "\n");
        host.run(host.binaries() + "/pgraft", "pooler", "reload", "--dir", directory)
                .orFail("reload");
        await("the agent has restarted", () -> logged(routed) > before);
        awaitConnected();
    }

    /** The last lines that the agent and PgBouncer have written. */
    public String log() {
        return host.run("tail", "-n", "80", directory + ".log").text();
    }

    /** The number of lines with this text that the agent and PgBouncer have written. */
    public int logged(String text) {
        return Integer.parseInt(
                host.run("grep", "-cF", text, directory + ".log").text().strip());
    }

    /** The number of messages of the PgBouncer {@code writes} that begin with this text. */
    public int loggedForWrites(String text) {
        return logged(
                "[" + host.run("cat", directory + "/state/writes.pid").text().strip() + "] LOG " + text);
    }

    /** Also stops the drivers that a failed test has left. */
    @Override
    public void close() {
        DriverLoad.stop(host);
        stop();
    }

    /** Stops the pooler, if it runs. */
    public void stop() {
        host.run(
                        "bash",
                        "-c",
                        "[ ! -e \"$1/run.pid\" ] || { kill $(cat \"$1/run.pid\") && while [ -e \"$1/run.pid\""
                                + " ]; do sleep 0.05; done; }",
                        "bash",
                        directory + "/state")
                .orFail("stopping the pooler");
    }
}
