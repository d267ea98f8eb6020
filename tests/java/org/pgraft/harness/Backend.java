package org.pgraft.harness;

/** Runs the hosts of one cluster. Closing it stops all processes and removes all files. */
public interface Backend extends AutoCloseable {
    /** Description for the test output. */
    String describe();

    /** Adds a host. */
    NodeHost host(String name);

    @Override
    void close();

    /** Opens a backend for servers that are not built here. */
    static Backend open() {
        return open(Build.plain());
    }

    /**
     * Opens the backend that the system property {@code pgraft.test.backend} selects: {@code containers},
     * {@code namespaces} or {@code local}. It is set by tests/with_servers.
     *
     * @param build the binaries that the servers run; containers use their own
     */
    static Backend open(Build build) {
        String backend = System.getProperty("pgraft.test.backend", "local");
        return switch (backend) {
            case "containers" -> new ContainerBackend();
            case "namespaces" -> new ProcessBackend(true, build);
            case "local" -> new ProcessBackend(false, build);
            default ->
                throw new IllegalArgumentException("invalid value of pgraft.test.backend: \"" + backend
                        + "\" (use containers, namespaces or local)");
        };
    }
}
