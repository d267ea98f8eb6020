package org.pgraft.harness;

import java.util.Map;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

/**
 * Gives a running {@link FailoverCluster} from the {@link ClusterPool} to each test that has such a parameter. Any of
 * its servers can be the primary, and it can have had elections before.
 *
 * <p>After the test, all faults end. Then each server must be able to take over, and all must have the same data.
 */
public final class PooledCluster implements ParameterResolver, AfterEachCallback {
    private final Map<String, String> settings;

    /** A cluster without special settings. Prefer it, because most classes can share it. */
    public PooledCluster() {
        this(Map.of());
    }

    /** @param settings additional settings of all servers */
    public PooledCluster(Map<String, String> settings) {
        this.settings = settings;
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == FailoverCluster.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        try {
            return ClusterPool.take(settings, LogsOnFailure.name(context));
        } catch (Exception e) {
            throw new ParameterResolutionException("could not start a cluster", e);
        }
    }

    @Override
    public void afterEach(ExtensionContext context) throws Exception {
        Throwable failure = context.getExecutionException().orElse(null);
        if (failure != null && !(failure instanceof TestAbortedException)) {
            ClusterPool.discard(failure);
            return;
        }
        try {
            ClusterPool.giveBack();
        } catch (Exception | AssertionError e) {
            LogsOnFailure.save(context);
            ClusterPool.discard(e);
            throw e;
        }
    }
}
