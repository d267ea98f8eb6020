package org.pgraft.harness;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import java.util.List;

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

    /** Skips the test if this copy of PostgreSQL loads the libraries of the original, as conda's build does. */
    public void assumeOwnLibraries() {
        Output libraries = Command.run(List.of(binaries + "/pg_config", "--pkglibdir"));
        assumeTrue(
                Path.of(libraries.orFail("pg_config").text().strip())
                        .startsWith(Path.of(binaries).getParent()),
                "a copy of this PostgreSQL loads the libraries of the original");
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
