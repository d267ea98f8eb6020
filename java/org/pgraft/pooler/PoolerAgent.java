package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Path;

/** The main class of the agent. A restart loses nothing, so every unexpected error ends it. */
public final class PoolerAgent {
    private PoolerAgent() {}

    /** The only argument is the directory that {@code pgraft pooler setup} has created. */
    public static void main(String[] arguments) throws IOException {
        final Path directory = Path.of(arguments[0]);
        final AgentSettings settings = AgentSettings.read(directory.resolve("agent.conf"));
        // Before 1.25, PgBouncer compares the certificate of a server with the whole list of hosts.
        final int standbysMax = settings.serverCa().isEmpty() ? Integer.MAX_VALUE : 1;
        final Path state = directory.resolve("state");
        final ClusterFile file = new ClusterFile(state.resolve("cluster"), settings.setup());
        final KnownCluster cluster = new KnownCluster(settings.servers(), settings.site(), file.read());
        new Router(
                        cluster,
                        file,
                        new Routes(cluster, settings.maxLag().toNanos(), standbysMax),
                        new PgBouncer(true, settings.writePort(), state),
                        new PgBouncer(false, settings.readPort(), state),
                        (server, router) -> new Thread(
                                        () -> run(new ServerSession(server, settings, router)), server.toString())
                                .start())
                .startSessions();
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
