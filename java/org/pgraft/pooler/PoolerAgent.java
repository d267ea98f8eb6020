package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Path;

/** The main class of the agent. A restart loses nothing, so every unexpected error ends it. */
public final class PoolerAgent {
    private interface Task {
        void run() throws InterruptedException;
    }

    private PoolerAgent() {}

    /** The only argument is the directory that {@code pgraft pooler setup} has created. */
    public static void main(String[] arguments) throws IOException {
        final Path directory = Path.of(arguments[0]);
        final Path state = directory.resolve("state");
        final AgentSettings settings =
                AgentSettings.read(directory.resolve("agent.conf"), ServerTls.read(state.resolve(ServerTls.FILE)));
        // Names such as app1 and app2 have consecutive values, so their poolers read from different standbys.
        final int choice = settings.name().hashCode();
        final SessionPort sessions = new SessionPort(new PgBouncer("sessions", settings.sessionPort(), state));
        start("sessions", sessions::run);
        final ClusterFile file = new ClusterFile(state.resolve("cluster"), settings.setup());
        final KnownCluster cluster = new KnownCluster(settings.servers(), settings.site(), file.read());
        new Router(
                        cluster,
                        file,
                        new Routes(cluster, settings.maxLag().toNanos(), choice),
                        new PgBouncer("writes", settings.writePort(), state),
                        new PgBouncer("reads", settings.readPort(), state),
                        sessions,
                        (server, router) -> start(server.toString(), new ServerSession(server, settings, router)::run))
                .startSessions();
    }

    private static void start(String name, Task task) {
        new Thread(() -> run(task), name).start();
    }

    private static void run(Task task) {
        try {
            task.run();
        } catch (InterruptedException | RuntimeException | Error e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
