package org.pgraft.shared.os;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The programs of the operating system that each server needs. Most of them run only in a rebuild, an upgrade or a
 * restore, where their absence would be noticed too late. {@code docs/how-to/install.md} lists all programs.
 */
public final class SystemPrograms {
    public static final String HINT =
            "Install bash, grep, util-linux, and GNU coreutils 8.31 or later. They must be in the PATH of the server.";

    /** An option is tried with the program {@code true}. That of env is the newest one that coreutils must have. */
    static final List<String> NEEDED = List.of(
            "bash",
            "cat",
            "cp",
            "env --default-signal",
            "flock",
            "grep",
            "head",
            "ln",
            "mkdir",
            "mktemp",
            "rm",
            "setsid --wait",
            "sync",
            "tail",
            "timeout");

    /** Always succeeds: the postmaster of a container can inherit the process, and takes a failure for a crash. */
    private static final String SCRIPT = """
        for need; do
          case $need in
            *' '*) $need true ;;
            *) command -v "$need" ;;
          esac >/dev/null 2>&1 || echo "$need"
        done
        """;

    private SystemPrograms() {}

    /** A command that prints each missing program on a line. */
    public static List<String> check() {
        return Stream.concat(Stream.of("/bin/sh", "-c", SCRIPT, "sh"), NEEDED.stream())
                .toList();
    }

    /** Returns a message if the output of the {@link #check} names programs. */
    public static Optional<String> problem(List<String> missing) {
        return missing.isEmpty()
                ? Optional.empty()
                : Optional.of("required programs are missing or too old: " + String.join(", ", missing));
    }
}
