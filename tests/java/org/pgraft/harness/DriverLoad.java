package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The programs in tests/pooler, which write through a {@link TestPooler} with pgbench, psycopg and node-postgres. None survives an error. */
public final class DriverLoad {
  private static final Path PROGRAMS = Path.of("tests/pooler");
  private static final String NODE_MODULES = "/usr/share/nodejs";

  private final TestPooler pooler;
  private final NodeHost host;

  /** The commands, by the name that they write into their rows. */
  private final Map<String, String> commands = new LinkedHashMap<>();

  private DriverLoad(TestPooler pooler) {
    this.pooler = pooler;
    this.host = pooler.machine().host();
    String statements = pooler.preparesStatements() ? "prepared" : "extended";
    for (String protocol : List.of("simple", "extended", statements)) {
      commands.put(protocol, "bash pgbench " + protocol);
    }
    commands.put("psycopg", "/usr/bin/python3 writer.py " + statements);
    // The image for containers has it. On other machines, Debian's package can conflict with the installed Node.js.
    if (host.run("test", "-d", NODE_MODULES + "/pg").status() == 0) {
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
    load.commands.forEach(load::start);
    for (String driver : load.commands.keySet()) {
      pooler.await(driver + " writes or has ended", () -> !load.read(driver + ".out").isEmpty() || !load.read(driver + ".status").isEmpty());
    }
    return load;
  }

  private void start(String driver, String command) {
    List<String> line = new ArrayList<>(List.of("env", "--chdir=" + host.directory(), "NODE_PATH=" + NODE_MODULES,
        "PATH=" + host.binaries() + ":/usr/local/bin:/usr/bin:/bin"));
    line.addAll(pooler.environment());
    line.addAll(List.of("sh", "-c", "(" + command + " >$0.out 2>$0.errors; echo $? >$0.status) >/dev/null 2>&1 &", driver));
    host.run(line.toArray(String[]::new)).orFail(driver);
  }

  private String read(String file) {
    return host.run("sh", "-c", "tail -n 20 \"$0\" 2>/dev/null", host.directory() + "/" + file).text().strip();
  }

  /** Stops the programs. Asserts that none had an error, and that the table has each acknowledged row exactly once. */
  public void stopAndAssertNoErrors() throws SQLException, InterruptedException {
    pooler.machine().write(host.directory() + "/stop", "stop");
    for (String driver : commands.keySet()) {
      if (!Await.value(driver + " has ended", () -> read(driver + ".status"), status -> !status.isEmpty()).equals("0")) {
        throw new AssertionError(driver + " has failed:\n" + read(driver + ".errors") + "\n" + pooler.log());
      }
      String acknowledged = read(driver + ".out").replaceFirst("(?s).*\n", "");
      try (Session session = pooler.connect()) {
        // pgbench writes no numbers
        List<String> found = session.rows(
            "SELECT count(*), count(number) - count(DISTINCT number) FROM written WHERE driver = ?", driver).get(0);
        if (!found.equals(List.of(acknowledged, "0"))) {
          throw new AssertionError(driver + " has committed " + acknowledged + " rows; rows and duplicates in the table: " + found);
        }
      }
    }
  }
}
