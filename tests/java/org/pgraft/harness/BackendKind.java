package org.pgraft.harness;

import java.util.Locale;

/** Where the servers of a test run. */
public enum BackendKind {
    CONTAINERS,
    NAMESPACES,
    LOCAL;

    /** The kind for the running test: that of tests/with_servers, unless the test needs containers. */
    public static BackendKind current() {
        if (RunningTest.hasTag("containers")
                || (OtherRelease.needs17() && OtherRelease.directory(17).isEmpty())) {
            return CONTAINERS;
        }
        return valueOf(System.getProperty("pgraft.test.backend", "local").toUpperCase(Locale.ROOT));
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
