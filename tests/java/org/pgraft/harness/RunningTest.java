package org.pgraft.harness;

import java.io.IOException;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.BeforeTestExecutionCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Tells the harness which test is running, because its tags select the servers and their timeouts. A JVM runs one
 * scenario at a time.
 *
 * <p>JUnit finds this class in {@code META-INF/services}, and calls it before all other extensions. The time limit of a
 * test does not apply to extensions, so images and releases are built here.
 */
public final class RunningTest
        implements ExecutionCondition,
                BeforeTestExecutionCallback,
                BeforeAllCallback,
                BeforeEachCallback,
                AfterTestExecutionCallback,
                AfterAllCallback {
    /** The tag of all scenarios. */
    static final String SCENARIO = "cluster";

    private static volatile Set<String> tags = Set.of();

    private static final AtomicInteger NUMBERS = new AtomicInteger();

    /** For JUnit. */
    public RunningTest() {}

    static boolean hasTag(String tag) {
        return tags.contains(tag);
    }

    /** Counts from 1 in each test. */
    static int nextNumber() {
        return NUMBERS.incrementAndGet();
    }

    /** Skips the tests that would begin after {@code PGRAFT_TEST_DEADLINE}, in seconds since 1970. */
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        String deadline = System.getenv("PGRAFT_TEST_DEADLINE");
        return deadline != null && Instant.now().getEpochSecond() >= Long.parseLong(deadline)
                ? ConditionEvaluationResult.disabled("no time was left for this part of the share")
                : ConditionEvaluationResult.enabled("there is time");
    }

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        tags = context.getTags();
        if (hasTag(SCENARIO)) {
            MachineLock.acquire(hasTag("timing"));
        }
        if (BackendKind.current() == BackendKind.CONTAINERS) {
            ContainerBackend.requireImage();
        }
    }

    @Override
    public void beforeEach(ExtensionContext context) throws IOException {
        beforeAll(context);
        NUMBERS.set(0);
        Elections.beginTest();
    }

    @Override
    public void beforeTestExecution(ExtensionContext context) {
        Elections.endSetup();
    }

    @Override
    public void afterTestExecution(ExtensionContext context) throws Exception {
        if (hasTag(SCENARIO)) {
            Elections.assertAllCaused(context);
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        ClusterPool.endClass();
        MachineLock.release();
    }
}
