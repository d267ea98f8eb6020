package org.pgraft.pooler;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** The commands of PgBouncer's administration console. They fail if PgBouncer has restarted since the constructor. Not thread-safe. */
final class Console implements Closeable {
  private final Path path;
  private final ConsoleSocket socket;

  /** The connections of PgBouncer to servers: in a login, in a transaction, and in a transaction on a server of an earlier route. */
  record Servers(long starting, long active, long obsolete) {}

  Console(Path path) throws IOException {
    this.path = path;
    this.socket = new ConsoleSocket(path);
  }

  /** Holds back new transactions. PAUSE would answer only when no transaction is open, so it uses a separate connection. */
  void pause() throws IOException {
    try (ConsoleSocket other = new ConsoleSocket(path)) {
      other.sendLast("PAUSE");
    }
  }

  void resume() throws IOException {
    try {
      socket.query("RESUME");
    } catch (ConsoleSocket.Rejected e) {
      if (!e.getMessage().contains("not paused")) {
        throw e;
      }
    }
  }

  void reload() throws IOException {
    socket.query("RELOAD");
  }

  /** Until the next {@link #reload}, pools that have a connection to a server open no other one. */
  void stopGrowth() throws IOException {
    socket.query("SET default_pool_size = 1");
  }

  /** Returns a text such as "PgBouncer 1.24.1". */
  String version() throws IOException {
    return socket.query("SHOW VERSION").get(0).get("version");
  }

  int waitingClients() throws IOException {
    return socket.query("SHOW POOLS").stream().mapToInt(pool -> Integer.parseInt(pool.get("cl_waiting"))).sum();
  }

  Servers servers() throws IOException {
    final List<Map<String, String>> all = socket.query("SHOW SERVERS");
    final List<Map<String, String>> active = all.stream().filter(server -> server.get("state").equals("active")).toList();
    return new Servers(
        all.stream().filter(server -> server.get("state").equals("new")).count(),
        active.size(),
        active.stream().filter(server -> server.get("close_needed").equals("1")).count());
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      // The connection is closed because it has failed, and that error was reported.
    }
  }
}
