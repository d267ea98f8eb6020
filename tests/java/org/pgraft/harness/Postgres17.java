package org.pgraft.harness;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The servers of tests with the tag {@code postgres17}, if the release of {@code PG_CONFIG} is older. They need a
 * feature such as failover slots. The first such test of a run calls tests/postgres17, which installs the release.
 */
final class Postgres17 {
    private static final long INSTALL_SECONDS = 1800;

    /** The status of the script if the release cannot be installed here. */
    private static final int UNAVAILABLE = 3;

    private static final class Installed {
        static final Optional<String> DIRECTORY = install();
    }

    private Postgres17() {}

    /** Whether the running test needs it. */
    static boolean isNeeded() {
        return RunningTest.hasTag("postgres17") && Integer.getInteger("pgraft.test.release", 0) < 17;
    }

    /** It contains {@code bin} and {@code initialized}. Empty if the release cannot be installed. */
    static Optional<String> directory() {
        return Installed.DIRECTORY;
    }

    private static Optional<String> install() {
        String directory = System.getProperty("pgraft.test.work") + "/postgres17";
        Output output = Command.run(
                List.of(Path.of("tests/postgres17").toAbsolutePath().toString(), directory), INSTALL_SECONDS);
        if (output.status() == UNAVAILABLE) {
            return Optional.empty();
        }
        output.orFail("tests/postgres17");
        return Optional.of(directory);
    }
}
