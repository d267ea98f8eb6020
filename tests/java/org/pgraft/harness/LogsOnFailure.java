package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.opentest4j.TestAbortedException;

/** When a test fails, saves the logs of all servers and prints their last lines. */
public final class LogsOnFailure implements TestExecutionExceptionHandler {
    private static final int SHOWN_LINES = 25;

    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        if (!(failure instanceof TestAbortedException)) {
            try {
                save(context);
            } catch (IOException | RuntimeException e) {
                failure.addSuppressed(e);
            }
        }
        throw failure;
    }

    static String name(ExtensionContext context) {
        return context.getRequiredTestClass().getSimpleName() + "."
                + context.getRequiredTestMethod().getName();
    }

    static void save(ExtensionContext context) throws IOException {
        String test = name(context);
        Path directory = Path.of(System.getProperty("pgraft.test.logs", "target/cluster-logs"), test);
        for (TestCluster cluster : OpenClusters.inUse()) {
            save(cluster, directory);
            System.out.println(test + " failed; server logs: " + directory);
            System.out.println(cluster.logs(SHOWN_LINES));
        }
    }

    /** Writes the complete server logs of a cluster to a directory, which is created if necessary. */
    public static void save(TestCluster cluster, Path directory) throws IOException {
        Files.createDirectories(directory);
        for (TestNode node : cluster.nodes()) {
            Files.writeString(directory.resolve(node.name() + ".log"), node.log() + node.logOfToolStart());
        }
    }
}
