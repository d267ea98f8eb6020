package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Path;

/** The main class of the agent. A restart loses nothing, so every unexpected error ends it. */
public final class PoolerAgent {
    interface Task {
        void run() throws InterruptedException;
    }

    private PoolerAgent() {}

    /** The only argument is the directory that {@code pgraft pooler setup} has created. */
    public static void main(String[] arguments) throws IOException {
        final Path directory = Path.of(arguments[0]);
        final Path state = directory.resolve("state");
        final AgentSettings settings =
                AgentSettings.read(directory.resolve("agent.conf"), ServerTls.read(state.resolve(ServerTls.FILE)));
        new Router(settings, state).startSessions();
    }

    static void start(String name, Task task) {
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
