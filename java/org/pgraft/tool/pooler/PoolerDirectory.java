package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.root.PoolerSteps;
import picocli.CommandLine.Option;

/** The directory of a pooler. It contains the {@link PoolerFiles}, and in {@code state} what changes while it runs. */
final class PoolerDirectory {
    private static final String DEFAULT = "/etc/pgraft-pooler";
    /** It contains Unix sockets, whose paths are limited. */
    private static final int LENGTH_MAX = 85;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "Directory of the pooler. Default: " + DEFAULT + ", which the service pgraft-pooler uses.")
    private Path path = Path.of(DEFAULT);

    Path path() {
        return path.toAbsolutePath().normalize();
    }

    Path state() {
        return path().resolve("state");
    }

    boolean isDefault() {
        return path().equals(Path.of(DEFAULT));
    }

    /** Fails unless this user, and no other one, can write the configuration. Returns whether the directory exists. */
    boolean checkWritable() throws IOException {
        if (PoolerOptions.checked(path()).toString().length() > LENGTH_MAX) {
            throw ToolException.usage(
                    "the path " + path() + " is too long",
                    "Choose a directory with at most " + LENGTH_MAX + " characters.");
        }
        Path existing = path();
        while (!Files.exists(existing)) {
            existing = existing.getParent();
        }
        if (!Files.isDirectory(existing) || !Files.isWritable(existing)) {
            throw ToolException.failed(
                    "cannot write to " + path(), "Run this as root, or choose another directory with --dir.");
        }
        PathTrust.of(existing).requireSafe();
        if (existing.equals(path())) {
            PoolerSteps.checkPrivate(existing);
        }
        return existing.equals(path());
    }

    /** If root has started the tool, continues as the user of the pooler. */
    void becomeOwner() throws IOException {
        final Path settings = path().resolve("agent.conf");
        if (!Files.isReadable(settings)) {
            throw ToolException.failed(
                    "cannot read " + settings, "Run pgraft pooler setup first, and use the same user.");
        }
        if (Account.startedByRoot()) {
            PathTrust.userOf(state()).become();
        }
    }
}
