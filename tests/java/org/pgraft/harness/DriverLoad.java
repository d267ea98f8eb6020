package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * The programs in tests/pooler, which write through a {@link TestPooler} with pgbench, psycopg and node-postgres. Each
 * is one client.
 */
public final class DriverLoad {
    private static final Path PROGRAMS = Path.of("tests/pooler");

    private final TestPooler pooler;
    private final NodeHost host;

    /** The commands, by the name that they write into their rows. */
    private final Map<String, String> commands = new LinkedHashMap<>();

    private DriverLoad(TestPooler pooler) throws IOException {
        this.pooler = pooler;
        this.host = pooler.machine().host();
        String statements = pooler.preparesStatements() ? "prepared" : "extended";
        for (String protocol : List.of("simple", "extended", statements)) {
            commands.put(protocol, "bash pgbench " + protocol);
        }
        commands.put("psycopg", "/usr/bin/python3 writer.py " + statements);
        if (NodeModules.copyTo(host)) {
            commands.put("node", "node writer.js " + statements);
        }
        System.out.println("clients of the pooler: " + commands.values());
    }

    /** Starts the programs, and waits until each one has committed. */
    public static DriverLoad started(TestPooler pooler) throws IOException, SQLException, InterruptedException {
        DriverLoad load = new DriverLoad(pooler);
        for (String file : List.of("pgbench", "writer.py", "writer.js")) {
            pooler.machine().write(load.host.directory() + "/" + file, Files.readString(PROGRAMS.resolve(file)));
        }
        try (Session session = pooler.connect()) {
            session.run("CREATE TABLE written (driver text, number int)");
        }
        pooler.machine().write(load.host.directory() + "/write", "");
        load.commands.forEach(load::start);
        load.awaitCommits();
        return load;
    }

    private void start(String driver, String command) {
        List<String> line = new ArrayList<>(List.of(
                "env", "--chdir=" + host.directory(), "PATH=" + host.binaries() + ":/usr/local/bin:/usr/bin:/bin"));
        line.addAll(pooler.environment());
        line.addAll(List.of(
                "sh", "-c", "(" + command + " >$0.out 2>$0.errors; echo $? >$0.status) >/dev/null 2>&1 &", driver));
        host.run(line.toArray(String[]::new)).orFail(driver);
    }

    private List<String> read(String file) {
        return host.run("sh", "-c", "cat \"$0\" 2>/dev/null", host.directory() + "/" + file)
                .text()
                .strip()
                .lines()
                .toList();
    }

    /** Waits until each program has reported another commit. */
    public void awaitCommits() throws InterruptedException {
        Map<String, Integer> before = new LinkedHashMap<>();
        commands.keySet()
                .forEach(driver -> before.put(driver, read(driver + ".out").size()));
        for (String driver : commands.keySet()) {
            pooler.await(
                    driver + " commits or has ended",
                    () -> read(driver + ".out").size() > before.get(driver) || hasEnded(driver));
        }
    }

    private boolean hasEnded(String driver) {
        return !read(driver + ".status").isEmpty();
    }

    /** The errors so far, by program. */
    public Map<String, List<String>> errors() {
        Map<String, List<String>> errors = new LinkedHashMap<>();
        commands.keySet().forEach(driver -> errors.put(driver, read(driver + ".errors")));
        errors.values().removeIf(List::isEmpty);
        return errors;
    }

    /** Makes the programs on a host end soon, if there are any. */
    static void stop(NodeHost host) {
        host.run("rm", "-f", host.directory() + "/write").orFail("rm");
    }

    /**
     * Stops the programs. Asserts that the table has each acknowledged row, no row twice, and at most one other row for
     * each error.
     */
    public void stopAndAssertKept() throws SQLException, InterruptedException {
        stop(host);
        for (String driver : commands.keySet()) {
            pooler.await(driver + " has ended", () -> hasEnded(driver));
            List<String> errors = read(driver + ".errors");
            if (!read(driver + ".status").equals(List.of("0"))) {
                throw new AssertionError(driver + " has failed: " + errors + "\n" + pooler.log());
            }
            List<String> acknowledged = read(driver + ".out");
            Set<String> lost = new TreeSet<>(acknowledged);
            try (Session session = pooler.connect()) {
                List<List<String>> rows = session.rows("SELECT number FROM written WHERE driver = ?", driver);
                rows.forEach(row -> lost.remove(row.get(0)));
                int twice = rows.size() - Set.copyOf(rows).size();
                String result = "%s: %d commits, %d errors, %d rows, %d twice, lost: %s"
                        .formatted(driver, acknowledged.size(), errors.size(), rows.size(), twice, lost);
                if (!lost.isEmpty() || twice > 0 || rows.size() > acknowledged.size() + errors.size()) {
                    throw new AssertionError(result);
                }
                System.out.println(result);
            }
        }
    }
}
