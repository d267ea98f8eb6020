package org.pgraft.harness;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Releases of PostgreSQL other than that of {@code PG_CONFIG}: for tests with the tag {@code postgres17}, and as the
 * target of an upgrade. The first test of a run that needs one calls tests/other_release, which installs it.
 */
final class OtherRelease {
    /** The newest release that can be installed. */
    private static final int NEWEST = 18;

    private static final long INSTALL_SECONDS = 1800;

    /** The status of the script if no release can be installed here. */
    private static final int UNAVAILABLE = 3;

    private static final Map<Integer, Optional<String>> DIRECTORIES = new ConcurrentHashMap<>();

    private OtherRelease() {}

    /** Whether the running test needs release 17 instead of that of {@code PG_CONFIG}. */
    static boolean needs17() {
        return RunningTest.hasTag("postgres17") && Integer.getInteger("pgraft.test.release", 0) < 17;
    }

    /** It contains {@code bin} and {@code initialized}. Empty if the release cannot be installed. */
    static Optional<String> directory(int release) {
        return release > NEWEST ? Optional.empty() : DIRECTORIES.computeIfAbsent(release, OtherRelease::install);
    }

    private static Optional<String> install(int release) {
        String directory = System.getProperty("pgraft.test.work") + "/postgres" + release;
        String script = Path.of("tests/other_release").toAbsolutePath().toString();
        Output output = Command.run(List.of(script, String.valueOf(release), directory), INSTALL_SECONDS);
        if (output.status() == UNAVAILABLE) {
            return Optional.empty();
        }
        output.orFail(script);
        return Optional.of(directory);
    }
}
