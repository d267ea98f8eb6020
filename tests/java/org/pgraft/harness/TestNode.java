package org.pgraft.harness;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Stream;

/**
 * One PostgreSQL server with pgraft on its own host. The server is an independent primary. Not thread-safe, but can be
 * used by several threads one after the other.
 */
public final class TestNode {
    /** Tests connect for most statements. They avoid the cost of a handshake, unless the server requires TLS. */
    static final String SSL_MODE = "allow";

    private final int number;
    private final NodeHost host;
    private int id;
    private String binaries;
    private final String data;
    private final String log;
    private final Map<String, String> settings = new LinkedHashMap<>();
    private boolean settingsWritten;
    private List<String> environment = List.of();
    private List<String> launcher = List.of();

    /** Uses the binaries of another build from the next start. Not supported in containers. */
    public void setBuild(Build build) {
        binaries = build.binaries();
    }

    TestNode(int number, NodeHost host) {
        this.number = number;
        this.id = number;
        this.host = host;
        this.binaries = host.binaries();
        this.data = host.directory() + "/data";
        this.log = host.directory() + "/server.log";
    }

    /** The present node id. It differs from {@link #number} after {@link #setId}. */
    public int id() {
        return id;
    }

    /** Records the id with which the server has joined again. */
    public void setId(int id) {
        this.id = id;
    }

    /** The position in the cluster, starting at 1. It is also the first node id. */
    public int number() {
        return number;
    }

    public String name() {
        return host.name();
    }

    public NodeHost host() {
        return host;
    }

    /** The entry of this node in {@code pgraft.initial_cluster}. */
    public String initialClusterEntry() {
        return name() + "=" + host.address() + ":" + host.raftPort();
    }

    /** Id, address and port as arguments of the membership functions. */
    public String sqlArguments() {
        return number + ", '" + host.address() + "', " + host.raftPort();
    }

    /** The data directory. */
    public String data() {
        return data;
    }

    /** The pgraft directory. */
    public String engineData() {
        return data + ".pgraft";
    }

    /** Creates the data directory. */
    public void init() {
        init(List.of(initialized()));
    }

    /** An initialized data directory. Copying it takes a tenth of the time of initdb. */
    static String initialized() {
        if (BackendKind.current() == BackendKind.CONTAINERS) {
            return "/var/lib/postgresql/initialized";
        }
        return (OtherRelease.needs17()
                        ? OtherRelease.directory(17).orElseThrow()
                        : System.getProperty("pgraft.test.work"))
                + "/initialized";
    }

    /** Creates a data directory with a system identifier that no other server of this test has. */
    void initSeparately() {
        init(List.of(initialized() + ".separate/" + RunningTest.nextNumber()));
    }

    /**
     * Creates the data directory as a copy of the first of these directories that exists. Otherwise initdb creates it,
     * and a copy becomes the last of them, for later tests.
     */
    void init(List<String> templates) {
        List<String> command = new ArrayList<>(List.of("sh", "-ec", """
            programs=$1 data=$2
            shift 2
            for template; do
              [ -d "$data" ] || [ ! -d "$template" ] || cp -a "$template" "$data"
            done
            if [ ! -d "$data" ]; then
              "$programs/initdb" -D "$data" -U postgres -E UTF8 --no-locale --no-sync -A trust
              if [ -d "${template%/*}" ]; then
                cp -a "$data" "$template.$$"
                mv -T "$template.$$" "$template" || rm -r "$template.$$"
              fi
            fi
            echo 'host all,replication all all trust' >> "$data/pg_hba.conf"
            echo "include 'test.conf'" >> "$data/postgresql.conf"
            """, "sh", host.binaries(), data));
        command.addAll(templates);
        host.run(command.toArray(String[]::new)).orFail("initdb");
        set("listen_addresses", host.listenAddresses());
        set("port", Integer.toString(host.serverPort()));
        set("unix_socket_directories", "");
        set("cluster_name", name());
        set("max_connections", "100");
        set("shared_buffers", "16MB");
        set("log_line_prefix", "%m [%p] ");
        set("log_timezone", "UTC");
        // PostgreSQL's own data need not survive a crash; the engine still calls fsync
        settings.putIfAbsent("fsync", "off");
        set("shared_preload_libraries", "pgraft");
        Timeouts.current().forEach(settings::putIfAbsent);

        // the test network is private
        set("pgraft.allow_insecure", "on");
    }

    /** Sets a parameter. It takes effect at the next start or {@link #reload}. */
    public void set(String name, String value) {
        settings.put(name, value);
        settingsWritten = false;
    }

    /** Resets a parameter. It takes effect at the next start or {@link #reload}. */
    public void unset(String name) {
        settings.remove(name);
        settingsWritten = false;
    }

    private void writeSettings() {
        if (!settingsWritten) {
            StringBuilder text = new StringBuilder();
            settings.forEach((key, setting) -> text.append(key)
                    .append(" = '")
                    .append(setting.replace("'", "''"))
                    .append("'\n"));
            // The worker reads the file once per second, and must not find it empty.
            write(data + "/test.conf.new", text.toString());
            host.run("mv", data + "/test.conf.new", data + "/test.conf").orFail("mv");
            settingsWritten = true;
        }
    }

    public void reload() {
        writeSettings();
        host.run(host.binaries() + "/pg_ctl", "-D", data, "reload").orFail("pg_ctl reload");
    }

    /** Writes a file on the host. */
    public void write(String path, String text) {
        String encoded = Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
        host.run("sh", "-c", "echo " + encoded + " | base64 -d > " + path).orFail("writing " + path);
    }

    /**
     * Compiles C code from the source tree on the host.
     *
     * @param source a C file, or a directory with C files and headers
     * @param name name of the result, in the working directory of the host
     * @return path of the result
     */
    public String compile(String source, String name, String... flags) throws IOException {
        String output = host.directory() + "/" + name;
        List<String> command = new ArrayList<>(List.of("gcc", "-O1", "-std=gnu11", "-D_GNU_SOURCE", "-o", output));
        try (Stream<Path> files = Files.walk(Path.of(source))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String there = host.directory() + "/" + file.getFileName();
                write(there, Files.readString(file));
                if (there.endsWith(".c")) {
                    command.add(there);
                }
            }
        }
        command.addAll(List.of(flags));
        host.run(command.toArray(String[]::new)).orFail("gcc");
        return output;
    }

    /**
     * Compiles C code that the server can load.
     *
     * @return path of the library
     */
    public String compileLibrary(String source, String name) throws IOException {
        // A copied server has no headers. They are at the path from which it was built.
        String include = host.run(
                        "sh",
                        "-c",
                        "for config in \"$1\" \"$2\"; do headers=$(\"$config\" --includedir-server) && [ -f"
                                + " \"$headers/postgres.h\" ] && echo \"$headers\" && exit; done; exit 1",
                        "sh",
                        host.binaries() + "/pg_config",
                        String.valueOf(System.getenv("PG_CONFIG")))
                .orFail("pg_config")
                .text()
                .strip();
        return compile(source, name, "-O2", "-shared", "-fPIC", "-I" + include);
    }

    /** Starts the server, waits until it accepts connections, and creates the extension. */
    public void start() throws InterruptedException, SQLException {
        startServer();
        try (Session session = connect()) {
            session.run("CREATE EXTENSION IF NOT EXISTS pgraft");
        }
    }

    /** Starts the server and waits until it accepts connections. */
    public void startServer() throws InterruptedException {
        // after SIGKILL, processes of the old server may still be running for a moment
        Await.value(name() + " starts", this::tryStart, output -> {
            if (output.status() != 0 && !logTail(5).matches("(?s).*(shared memory|lock file).*")) {
                throw new AssertionError(name() + " did not start:\n" + output.text() + logTail(30));
            }
            return output.status() == 0;
        });
    }

    /** Tries once to start the server. */
    public Output tryStart() {
        return runStart("--wait");
    }

    /** Starts the server without waiting for it. */
    public void launch() {
        runStart("--no-wait").orFail("pg_ctl start");
    }

    private Output runStart(String wait) {
        writeSettings();
        return runAsService(List.of(binaries + "/pg_ctl", "-D", data, "-l", log, wait, "-t", "60", "-s", "start"));
    }

    /** Runs a program that starts the server, with the launcher and the environment of the server. */
    Output runAsService(List<String> program) {
        List<String> command = new ArrayList<>(launcher);
        // the language of messages, if lc_messages is not C
        command.addAll(List.of("env", "LANGUAGE=de"));
        command.addAll(environment);
        command.addAll(program);
        return host.run(command.toArray(String[]::new));
    }

    /** Sets environment variables (NAME=VALUE) for the next starts. */
    public void setEnvironment(List<String> variables) {
        environment = List.copyOf(variables);
    }

    /** Starts the server with another program, for example one that sets limits, from the next start. */
    public void setLauncher(List<String> command) {
        launcher = List.copyOf(command);
    }

    /** Everything that the test has chosen for the next start. */
    String describeNextStart() {
        return List.of(binaries, launcher, environment, settings).toString();
    }

    /**
     * Says that the test is going to harm this server, so the cluster may replace it as the primary. Methods that stop
     * servers or send signals do this themselves. See {@link Elections}.
     */
    public void expectFailure() {
        Elections.noteFault(host);
    }

    /** Stops the server. The mode is fast, immediate or smart. */
    public void stop(String mode) {
        expectFailure();
        host.run(host.binaries() + "/pg_ctl", "-D", data, "-m", mode, "-w", "-t", "60", "-s", "stop")
                .orFail("pg_ctl stop");
    }

    public void restart() throws InterruptedException, SQLException {
        stop("fast");
        start();
    }

    /**
     * Kills the postmaster with SIGKILL, as in a power failure. The other processes exit on their own. Returns when the
     * PID of the postmaster is free, that is, when its parent has reaped it.
     */
    public void kill() {
        expectFailure();
        host.run(
                        "sh",
                        "-c",
                        "pid=$(head -n 1 " + data + "/postmaster.pid) && kill -9 $pid || exit 1; for i in $(seq 300);"
                                + " do kill -0 $pid 2>/dev/null || exit 0; sleep 0.1; done; exit 2")
                .orFail("kill");
    }

    /** Waits until the worker has the given state. */
    public void awaitState(String state) throws InterruptedException {
        // includes the message, which explains a timeout
        Await.value(
                this + " is " + state,
                () -> text("SELECT concat_ws(': ', worker_state, message) FROM pgraft_node_status()"),
                seen -> seen.equals(state) || seen.startsWith(state + ": "));
    }

    /** Whether the postmaster is running. */
    public boolean running() {
        return host.run(host.binaries() + "/pg_ctl", "-D", data, "status").status() == 0;
    }

    /** Sends a signal to a process on the host. */
    public void signal(long pid, String signal) {
        noteSignal(signal);
        host.run("kill", "-" + signal, Long.toString(pid)).orFail("kill -" + signal);
    }

    private void noteSignal(String signal) {
        if (!signal.equals("CONT") && !signal.equals("HUP")) {
            expectFailure();
        }
    }

    /** PID of the worker. */
    public long worker() throws InterruptedException {
        return Await.value(
                "the worker of " + name() + " is running",
                () -> number("SELECT worker_pid FROM pgraft_node_status()"),
                pid -> pid > 0);
    }

    /** PIDs of the server, starting with the postmaster; empty if it is not running. */
    public List<Long> processes() {
        String script = """
            pid=$(head -n 1 "$1/postmaster.pid" 2>/dev/null) && kill -0 "$pid" 2>/dev/null || exit 0
            echo "$pid"
            sed -nE "s/^([0-9]+) \\(.*\\) [A-Za-z] $pid .*/\\1/p" /proc/[0-9]*/stat 2>/dev/null || true
            """;
        return host.run("sh", "-c", script, "sh", data)
                .orFail("listing processes")
                .text()
                .lines()
                .map(Long::parseLong)
                .toList();
    }

    /** Sends a signal to all processes of the node, also to programs that run while the server restarts in place. */
    public void signalAll(String signal) {
        noteSignal(signal);
        // repeated, because processes may have started meanwhile
        host.run("sh", "-c", """
            for i in 1 2 3; do
              pids=$(find /proc/[0-9]*/cwd \\( -lname "$1" -o -lname "$1/*" \\) 2>/dev/null | cut -d / -f 3)
              [ -z "$pids" ] || kill -"$2" $pids 2>/dev/null
            done
            """, "sh", host.directory(), signal);
    }

    /**
     * Stops all processes of the node for some time. It is one command, because the start of another would prolong the
     * pause.
     */
    public void pauseFor(Duration length) {
        expectFailure();
        host.run("sh", "-c", """
            pids=$(find /proc/[0-9]*/cwd \\( -lname "$1" -o -lname "$1/*" \\) 2>/dev/null | cut -d / -f 3)
            [ -n "$pids" ] || exit 1
            kill -STOP $pids 2>/dev/null
            sleep "$2"
            kill -CONT $pids 2>/dev/null || true
            """, "sh", host.directory(), Double.toString(length.toMillis() / 1e3))
                .orFail("pausing " + this);
    }

    /** Whether a process of the node exists, also a program that runs while the server restarts in place. */
    public boolean hasProcesses() {
        // the server does not start while its old postmaster exists as a zombie
        String script = """
            find /proc/[0-9]*/cwd \\( -lname "$1" -o -lname "$1/*" \\) 2>/dev/null
            kill -0 "$(head -n 1 "$1/data/postmaster.pid" 2>/dev/null)" 2>/dev/null && echo postmaster
            """;
        return !host.run("sh", "-c", script, "sh", host.directory()).text().isBlank();
    }

    /** Last lines of the server log. */
    public String logTail(int lines) {
        return host.run("tail", "-n", Integer.toString(lines), log).text();
    }

    /** The log of a server that the tool has started after it was down; empty if there is none. */
    public String logOfToolStart() {
        Output output = host.run("cat", data() + "/server.log");
        return output.status() == 0 ? output.text() : "";
    }

    /** Number of lines in the server log that contain a text. */
    public long logged(String text) {
        return log().lines().filter(line -> line.contains(text)).count();
    }

    void emptyLog() {
        host.run("truncate", "--size=0", log).orFail("truncate");
    }

    /** Complete server log. */
    public String log() {
        return host.run("cat", log).text();
    }

    /** Connects as the superuser. */
    public Session connect() throws SQLException {
        return connect("postgres");
    }

    /** Connects as the given user. */
    public Session connect(String user) throws SQLException {
        // a server that does not respond must not block the test
        return connect(user, 10, 120);
    }

    /** Connects as the superuser to another database. */
    public Session connectTo(String database) throws SQLException {
        return connect("postgres", database, 10, 120);
    }

    /** Connects with timeouts in seconds for the connection and for each response. */
    public Session connect(String user, int connectTimeout, int responseTimeout) throws SQLException {
        return connect(user, "postgres", connectTimeout, responseTimeout);
    }

    private Session connect(String user, String database, int connectTimeout, int responseTimeout) throws SQLException {
        Properties properties = new Properties();
        properties.setProperty("user", user);
        properties.setProperty("connectTimeout", Integer.toString(connectTimeout));
        properties.setProperty("loginTimeout", Integer.toString(2 * connectTimeout));
        properties.setProperty("socketTimeout", Integer.toString(responseTimeout));
        properties.setProperty("preferQueryMode", "simple");
        properties.setProperty("sslmode", SSL_MODE);
        properties.setProperty("options", UnusualDefaults.options());
        return new Session(
                DriverManager.getConnection("jdbc:postgresql://" + host.clientAddress() + "/" + database, properties));
    }

    /** Runs a statement in a new session and returns its rows. */
    public List<List<String>> rows(String sql, Object... arguments) throws SQLException {
        try (Session session = connect()) {
            return session.rows(sql, arguments);
        }
    }

    /** Runs a statement in a new session and returns its only value. */
    public String text(String sql, Object... arguments) throws SQLException {
        try (Session session = connect()) {
            return session.text(sql, arguments);
        }
    }

    /** Runs a statement in a new session and returns its only integer. */
    public long number(String sql, Object... arguments) throws SQLException {
        try (Session session = connect()) {
            return session.number(sql, arguments);
        }
    }

    /** Runs a statement in a new session and returns its only boolean. */
    public boolean truth(String sql, Object... arguments) throws SQLException {
        try (Session session = connect()) {
            return session.truth(sql, arguments);
        }
    }

    public boolean leads() throws SQLException {
        return truth("SELECT pgraft_is_leader()");
    }

    public void put(String key, String value) throws SQLException {
        if (!truth("SELECT pgraft_kv_put(?, ?)", key, value)) {
            throw new AssertionError("pgraft_kv_put returned false");
        }
    }

    /** Reads a key, linearizable. */
    public String get(String key) throws SQLException {
        return text("SELECT pgraft_kv_get(?)", key);
    }

    /** Reads a key from the local store. */
    public String localGet(String key) throws SQLException {
        try (Session session = connect()) {
            session.run("SET pgraft.read_consistency = local");
            return session.text("SELECT pgraft_kv_get(?)", key);
        }
    }

    @Override
    public String toString() {
        return name();
    }
}
