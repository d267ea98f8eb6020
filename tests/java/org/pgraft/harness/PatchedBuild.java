package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Builds pgraft with a patch, using tests/patched_build. The sources and the normal build do not change. */
public final class PatchedBuild {
    /** An invented next version, with a new column, field, log entry and update script. */
    public static final Path NEXT_VERSION = Path.of("tests/newer/version-1.1.patch");

    private static final long MINUTES = 5;

    private PatchedBuild() {}

    /**
     * Checks that a patch applies and compiles.
     *
     * @throws AssertionError if it does not
     */
    public static void check(Path patch) throws IOException, InterruptedException {
        run(patch, List.of());
    }

    /** Returns a copy of a build with the patch applied. It is deleted at the end of the test run. */
    public static Build of(Path patch, Build plain) throws IOException, InterruptedException {
        plain.assumeOwnLibraries();
        List<String> lines = run(patch, List.of(plain.binaries()));
        if (lines.size() != 2) {
            throw new AssertionError("unexpected output of patched_build: " + lines);
        }
        return new Build(lines.get(0), Path.of(lines.get(1)).resolve(plain.disk()));
    }

    private static List<String> run(Path patch, List<String> more) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("tests/patched_build", patch.toString()));
        command.addAll(more);
        Path output = Files.createTempFile("pgraft-patched", ".txt");
        Path errors = Files.createTempFile("pgraft-patched", ".txt");
        try {
            Process process = new ProcessBuilder(command)
                    .redirectOutput(output.toFile())
                    .redirectError(errors.toFile())
                    .start();
            if (!process.waitFor(MINUTES, TimeUnit.MINUTES)) {
                process.destroyForcibly();
                throw new AssertionError("timed out: " + command);
            }
            if (process.exitValue() != 0) {
                throw new AssertionError(command + " failed:\n" + Files.readString(errors));
            }
            return Files.readAllLines(output);
        } finally {
            Files.deleteIfExists(output);
            Files.deleteIfExists(errors);
        }
    }
}
