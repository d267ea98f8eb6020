import com.mongodb.ConnectionString;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import de.bwaldvogel.mongo.MongoBackend;
import de.bwaldvogel.mongo.backend.AbstractAggregationTest;
import de.bwaldvogel.mongo.backend.AbstractBackendTest;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.bson.Document;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs the tests that mongo-java-server has for its backends against a server, and writes the results for the script
 * "run".
 */
public final class JavaRunner implements TestExecutionListener {
    static final class Backend extends AbstractBackendTest {
        @Override
        protected MongoBackend createBackend() {
            throw new UnsupportedOperationException("the server runs in another process");
        }

        @Override
        protected void setUpBackend() {
            connectionString = emptyServer();
        }

        @Override
        protected void killCursors(List<Long> ids) {
            db.runCommand(
                    new Document("killCursors", collection.getNamespace().getCollectionName()).append("cursors", ids));
        }
    }

    static final class Aggregation extends AbstractAggregationTest {
        @Override
        protected MongoBackend createBackend() {
            throw new UnsupportedOperationException("the server runs in another process");
        }

        @Override
        protected void setUpBackend() {
            connectionString = emptyServer();
        }
    }

    private final PrintWriter results;

    private JavaRunner(PrintWriter results) {
        this.results = results;
    }

    /** The first test of a class expects a new server. */
    private static ConnectionString emptyServer() {
        ConnectionString address = new ConnectionString(System.getProperty("uri"));
        try (MongoClient client = MongoClients.create(address)) {
            client.listDatabaseNames().forEach(name -> client.getDatabase(name).drop());
        }
        return address;
    }

    /** @param classes Backend or Aggregation; both if there is none */
    public static void main(String[] classes) throws IOException {
        List<String> names = classes.length == 0 ? List.of("Backend", "Aggregation") : Arrays.asList(classes);
        try (PrintWriter results = new PrintWriter(System.getenv("SUITE_RESULTS"), StandardCharsets.UTF_8)) {
            LauncherFactory.create()
                    .execute(
                            LauncherDiscoveryRequestBuilder.request()
                                    .selectors(names.stream()
                                            .map(name -> DiscoverySelectors.selectClass("JavaRunner$" + name))
                                            .toList())
                                    .build(),
                            new JavaRunner(results));
            results.println("finished");
        }
        System.exit(0);
    }

    private void write(String result, TestIdentifier test, String message) {
        if (test.getSource().orElse(null) instanceof MethodSource method) {
            // A test with parameters has the number of its invocation at the end of its ID.
            String invocation = test.getUniqueId().replaceAll(".*?(#\\d+)?]$", "$1");
            results.println(result + "\t" + method.getJavaClass().getSimpleName() + "." + method.getMethodName()
                    + invocation + "\t" + message.replaceAll("\\s+", " "));
            results.flush();
        }
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        write("skipped", test, reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (test.isTest() || result.getThrowable().isPresent()) {
            write(
                    switch (result.getStatus()) {
                        case SUCCESSFUL -> "passed";
                        case ABORTED -> "skipped";
                        case FAILED -> "failed";
                    },
                    test,
                    result.getThrowable().map(Throwable::toString).orElse(""));
        }
    }
}
