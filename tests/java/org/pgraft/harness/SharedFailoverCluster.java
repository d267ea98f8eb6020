package org.pgraft.harness;

import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

/**
 * A {@link FailoverCluster} for all tests of a class, because its start takes longer than many tests. Tests receive it
 * as a parameter.
 *
 * <p>After each test, all faults end. Then each server must be able to take over, all must have the same data, and the
 * tables are dropped. After a failure, the next test receives a new cluster. So tests do not depend on their order.
 */
public final class SharedFailoverCluster
        implements BeforeEachCallback, AfterEachCallback, AfterAllCallback, ParameterResolver {
    private static final String DROP_TABLES = """
        DO $$
        DECLARE name regclass;
        BEGIN
          FOR name IN SELECT oid FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace LOOP
            EXECUTE 'DROP TABLE ' || name;
          END LOOP;
        END $$\
        """;

    private final Map<String, String> settings;
    private FailoverCluster cluster;
    private BackendKind kind;

    /** @param settings additional settings of all servers */
    public SharedFailoverCluster(Map<String, String> settings) {
        this.settings = settings;
    }

    @Override
    public void beforeEach(ExtensionContext context) throws Exception {
        if (kind != BackendKind.current()) {
            close();
            kind = BackendKind.current();
        }
        if (cluster == null) {
            cluster = FailoverCluster.started(settings);
        }
    }

    @Override
    public void afterEach(ExtensionContext context) throws Exception {
        Throwable failure = context.getExecutionException().orElse(null);
        if (cluster == null || failure != null && !(failure instanceof TestAbortedException)) {
            close();
            return;
        }
        try {
            cluster.repair();
            cluster.awaitRecordedQuorum();
            cluster.assertSameData();
            try (Session session = cluster.primary().connect()) {
                session.run(DROP_TABLES);
            }
        } catch (Exception | AssertionError e) {
            LogsOnFailure.save(context);
            close();
            throw e;
        }
    }

    @Override
    public void afterAll(ExtensionContext context) {
        close();
    }

    private void close() {
        if (cluster != null) {
            cluster.cluster().close();
            cluster = null;
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == FailoverCluster.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster;
    }
}
