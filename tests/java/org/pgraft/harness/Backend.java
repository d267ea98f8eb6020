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
     * Opens a backend of the {@link BackendKind#current} kind.
     *
     * @param build the binaries that the servers run; containers use their own
     */
    static Backend open(Build build) {
        return switch (BackendKind.current()) {
            case CONTAINERS -> new ContainerBackend();
            case NAMESPACES -> new ProcessBackend(true, build);
            case LOCAL -> new ProcessBackend(false, build);
        };
    }
}
