package org.pgraft.harness;

import java.nio.file.Path;

/**
 * The binaries that a cluster runs.
 *
 * @param binaries directory of the PostgreSQL programs, with pgraft installed; containers use their own
 * @param disk directory with the sources of the disk fault injection library
 */
public record Build(String binaries, Path disk) {
    /** The unmodified build. The system property {@code pgraft.test.bindir} is its location. */
    public static Build plain() {
        return new Build(plainBinaries(), Path.of("tests/faults/disk"));
    }

    private static String plainBinaries() {
        if (BackendKind.current() == BackendKind.CONTAINERS) {
            return "";
        }
        return OtherRelease.needs17()
                ? OtherRelease.directory(17).orElseThrow() + "/bin"
                : System.getProperty("pgraft.test.bindir", "");
    }
}
