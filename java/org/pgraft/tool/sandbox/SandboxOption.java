package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.pgraft.tool.machine.Sandbox;
import picocli.CommandLine.Option;

/** The option that selects a sandbox. */
final class SandboxOption {
    @Option(
            names = "--dir",
            paramLabel = "SANDBOX",
            description = "Directory of the sandbox. Default: PGRAFT_SANDBOX, or else /var/lib/pgraft for root and"
                    + " ~/.local/state/pgraft for other users.")
    private Path directory;

    Path directory() {
        return (directory == null ? Sandbox.defaultDirectory() : directory)
                .toAbsolutePath()
                .normalize();
    }

    Sandbox open() throws IOException {
        return Sandbox.open(directory());
    }

    /** Takes this option out of the arguments for another program, and returns the others. */
    List<String> takeFrom(List<String> arguments) {
        final List<String> others = new ArrayList<>();
        for (Iterator<String> rest = arguments.iterator(); rest.hasNext(); ) {
            final String argument = rest.next();
            if (argument.equals("--dir") && rest.hasNext()) {
                directory = Path.of(rest.next());
            } else if (argument.startsWith("--dir=")) {
                directory = Path.of(argument.substring("--dir=".length()));
            } else {
                others.add(argument);
            }
        }
        return others;
    }
}
