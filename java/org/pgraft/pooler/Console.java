package org.pgraft.pooler;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The commands of PgBouncer's administration console. They fail if PgBouncer has restarted since the constructor. Not
 * thread-safe.
 */
final class Console implements Closeable {
    private final Path path;
    private final ConsoleSocket socket;

    /** The connection for the next pause, which must not wait for a login after a crash. */
    private ConsoleSocket spare;

    /**
     * The connections of PgBouncer to servers.
     *
     * @param starting the number of logins in progress
     * @param active the server of each open transaction
     */
    record Servers(long starting, List<InetSocketAddress> active) {}

    /** The clients of one role in one database, and their connections to servers. */
    record Pool(String name, int waitingClients, Duration longestWait, boolean connected, boolean loggingIn) {
        boolean lacksConnections() {
            return waitingClients > 0 && !connected;
        }
    }

    Console(Path path) throws IOException {
        this.path = path;
        this.socket = new ConsoleSocket(path);
        try {
            this.spare = new ConsoleSocket(path);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * Holds back new transactions. PAUSE would answer only when no transaction is open, so it uses a separate
     * connection.
     */
    void pause() throws IOException {
        try (ConsoleSocket used = spare) {
            used.sendLast("PAUSE");
        }
        spare = new ConsoleSocket(path);
    }

    /**
     * Until the next {@link #resume}, PgBouncer accepts no client and reads no further request. Unlike in a pause, it
     * logs in to servers for the clients that wait.
     *
     * @param paused whether PgBouncer is known to be paused; it would log a needless RESUME as an error
     */
    void suspend(boolean paused) throws IOException {
        try (ConsoleSocket other = new ConsoleSocket(path)) {
            if (paused) {
                other.sendLast("RESUME", "SUSPEND");
            } else {
                other.sendLast("SUSPEND", "RESUME", "SUSPEND");
            }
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

    /**
     * Closes the idle connections to servers, and each other one when its client has released it. The commands are sent
     * together. Otherwise a waiting client could begin a login between them, and RELOAD would end it.
     */
    void reconnectAndReload() throws IOException {
        socket.runTogether("RECONNECT", "RELOAD");
    }

    /** Until the next {@link #reload}, pools that have a connection to a server open no other one. */
    void stopGrowth() throws IOException {
        socket.query("SET default_pool_size = 1");
    }

    /** Returns a text such as "PgBouncer 1.24.1". */
    String version() throws IOException {
        return socket.query("SHOW VERSION").get(0).get("version");
    }

    List<Pool> pools() throws IOException {
        return socket.query("SHOW POOLS").stream()
                .map(pool -> new Pool(
                        "role \"" + pool.get("user") + "\" in database \"" + pool.get("database") + "\"",
                        Integer.parseInt(pool.get("cl_waiting")),
                        Duration.ofSeconds(
                                Long.parseLong(pool.get("maxwait")), 1000 * Long.parseLong(pool.get("maxwait_us"))),
                        Stream.of("sv_active", "sv_idle", "sv_used", "sv_tested")
                                .anyMatch(column -> !pool.get(column).equals("0")),
                        !pool.get("sv_login").equals("0")))
                .toList();
    }

    /** Returns the values of all settings. */
    Map<String, String> settings() throws IOException {
        final Map<String, String> values = new HashMap<>();
        socket.query("SHOW CONFIG").forEach(row -> values.put(row.get("key"), row.get("value")));
        return values;
    }

    /** Clients that have waited for more seconds than this get an error. Lasts until the next {@link #reload}. */
    void limitWaits(String seconds) throws IOException {
        socket.query("SET query_wait_timeout = '" + seconds + "'");
    }

    /**
     * Disconnects the clients that have a transaction on a server of an earlier route. Does nothing before PgBouncer
     * 1.24.
     *
     * @param current the addresses of the server of the current route
     */
    void endObsoleteTransactions(List<InetSocketAddress> current) throws IOException {
        endClients(server -> isObsolete(server, current));
    }

    /**
     * PgBouncer also marks connections to the current server: after RECONNECT, and before version 1.24 after each
     * RELOAD if it uses TLS. There can be such connections, because a PgBouncer that starts reads the route itself.
     */
    private static boolean isObsolete(Map<String, String> server, List<InetSocketAddress> current) {
        return server.get("close_needed").equals("1") && !current.contains(address(server));
    }

    /** Disconnects the clients that use a server. Does nothing before PgBouncer 1.24. */
    void endClientsOf(InetSocketAddress lost) throws IOException {
        endClients(server -> address(server).equals(lost));
    }

    private void endClients(Predicate<Map<String, String>> ofServer) throws IOException {
        final List<String> clients = socket.query("SHOW SERVERS").stream()
                .filter(ofServer)
                .map(server -> server.get("link"))
                .toList();
        for (Map<String, String> client : socket.query("SHOW CLIENTS")) {
            if (client.containsKey("id") && clients.contains(client.get("ptr"))) {
                try {
                    socket.query("KILL_CLIENT " + client.get("id"));
                } catch (ConsoleSocket.Rejected e) {
                    // The client has left meanwhile.
                }
            }
        }
    }

    /**
     * Disconnects all clients of each database in which a client still uses a server of an earlier route.
     *
     * @param current the addresses of the server of the current route
     */
    void endObsoleteDatabases(List<InetSocketAddress> current) throws IOException {
        final List<String> names = socket.query("SHOW SERVERS").stream()
                .filter(server -> server.get("state").equals("active") && isObsolete(server, current))
                .map(server -> '"' + server.get("database").replace("\"", "\"\"") + '"')
                .distinct()
                .toList();
        if (!names.isEmpty()) {
            try (ConsoleSocket other = new ConsoleSocket(path)) {
                // KILL also pauses the database. In one message, so that the agent cannot end in between.
                other.sendLast(names.stream()
                        .flatMap(name -> Stream.of("KILL " + name, "RESUME " + name))
                        .toArray(String[]::new));
            }
        }
    }

    Servers servers() throws IOException {
        final List<Map<String, String>> all = socket.query("SHOW SERVERS");
        return new Servers(
                all.stream().filter(server -> server.get("state").equals("new")).count(),
                all.stream()
                        .filter(server -> server.get("state").equals("active"))
                        .map(Console::address)
                        .toList());
    }

    /** PgBouncer shows numeric addresses, so no name is looked up. */
    private static InetSocketAddress address(Map<String, String> server) {
        return new InetSocketAddress(server.get("addr"), Integer.parseInt(server.get("port")));
    }

    @Override
    public void close() {
        try (socket) {
            spare.close();
        } catch (IOException e) {
            // The connection is closed because it has failed, and that error was reported.
        }
    }
}
