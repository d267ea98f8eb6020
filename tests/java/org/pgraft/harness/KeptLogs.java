package org.pgraft.harness;

import java.nio.file.Path;
import java.util.List;

/**
 * Keeps the server logs of all tests, also of those that pass, in the directory that the environment variable
 * {@code PGRAFT_TEST_KEEP_LOGS} names. A server can recover from a failed assertion before a test notices it.
 */
final class KeptLogs {
    private static final String COPY = """
        mkdir -p "$2"
        copy=$(mktemp -d "$2/$(date +%H%M%S)-XXXXXX")
        cd "$1"
        find . -maxdepth 4 -type f -name '*.log' -exec cp --parents -t "$copy" {} +
        """;

    private KeptLogs() {}

    /** Copies the logs below a directory that is about to be deleted. */
    static void keep(Path directory) {
        String target = System.getenv("PGRAFT_TEST_KEEP_LOGS");
        if (target != null && directory.toFile().isDirectory()) {
            Command.run(List.of("sh", "-ec", COPY, "sh", directory.toString(), target))
                    .orFail("keeping the server logs");
        }
    }
}
