package org.pgraft.harness;

import java.util.Collections;
import java.util.Locale;
import java.util.Set;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Where the servers of a test run. The tags of the test choose between the two kinds that tests/with_servers has
 * prepared, so one queue can have all scenarios.
 */
public enum BackendKind {
    CONTAINERS,
    NAMESPACES,
    LOCAL;

    private static final Set<String> TAGS_OF_PROCESSES = Set.of("core", "processes", "alone");

    private static volatile boolean wantsProcesses;

    /** The kind for the running test. A JVM runs one scenario at a time. */
    public static BackendKind current() {
        String usual = System.getProperty("pgraft.test.backend", "local");
        String name = wantsProcesses ? System.getProperty("pgraft.test.processes", usual) : usual;
        return valueOf(name.toUpperCase(Locale.ROOT));
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Reads the tags. JUnit finds it in {@code META-INF/services}, and calls it before all other extensions. */
    public static final class Choice implements BeforeAllCallback, BeforeEachCallback {
        /** For JUnit. */
        public Choice() {}

        @Override
        public void beforeAll(ExtensionContext context) {
            wantsProcesses = !Collections.disjoint(context.getTags(), TAGS_OF_PROCESSES);
        }

        @Override
        public void beforeEach(ExtensionContext context) {
            beforeAll(context);
        }
    }
}
