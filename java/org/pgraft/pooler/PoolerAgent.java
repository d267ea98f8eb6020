package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Path;

/** The main class of the agent. It keeps nothing that a restart could lose, so every unexpected error ends it. */
public final class PoolerAgent {
    private PoolerAgent() {}

    /** The only argument is the directory that {@code pgraft pooler setup} has created. */
    public static void main(String[] arguments) throws IOException {
        final Path directory = Path.of(arguments[0]);
        final AgentSettings settings = AgentSettings.read(directory.resolve("agent.conf"));
        // Before 1.25, PgBouncer compares the certificate of a server with the whole list of hosts.
        final int standbysMax =
                settings.serverCa().isEmpty() ? settings.servers().size() : 1;
        final Router router = new Router(
                new Routes(settings.servers(), settings.maxLag().toNanos(), standbysMax),
                new PgBouncer(true, settings.writePort(), directory.resolve("state")),
                new PgBouncer(false, settings.readPort(), directory.resolve("state")));
        for (Address server : settings.servers()) {
            new Thread(() -> run(new ServerSession(server, settings, router)), server.toString()).start();
        }
    }

    private static void run(ServerSession session) {
        try {
            session.run();
        } catch (InterruptedException | RuntimeException | Error e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
