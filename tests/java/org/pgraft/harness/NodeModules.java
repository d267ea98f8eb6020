package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The packages in tests/pooler/package.json. npm installs them on this machine, because the hosts of tests cannot reach
 * a registry.
 */
final class NodeModules {
    /** A command has a limited length. */
    private static final int PART = 60_000;

    /** The directory node_modules, compressed and in Base64; null until it is needed. */
    private static String archive;

    private NodeModules() {}

    /**
     * Creates node_modules in the directory of a host. Returns false if this machine has no npm, or the host no
     * Node.js.
     */
    static synchronized boolean copyTo(NodeHost host) throws IOException {
        if (Command.run(List.of("sh", "-c", "command -v npm")).status() != 0
                || host.run("sh", "-c", "command -v node").status() != 0) {
            return false;
        }
        if (archive == null) {
            archive = install();
        }
        String file = host.directory() + "/modules";
        for (int begin = 0; begin < archive.length(); begin += PART) {
            String part = archive.substring(begin, Math.min(begin + PART, archive.length()));
            host.run("sh", "-c", "echo \"$1\" >>\"$0\"", file, part).orFail("copying the packages");
        }
        host.run("sh", "-c", "base64 -d \"$0\" | tar -xz -C \"$1\"", file, host.directory())
                .orFail("tar");
        return true;
    }

    private static String install() throws IOException {
        Path directory = Files.createTempDirectory("pgraft-npm");
        try {
            Files.copy(Path.of("tests/pooler/package.json"), directory.resolve("package.json"));
            Command.run(List.of(
                            "npm",
                            "install",
                            "--prefix",
                            directory.toString(),
                            "--prefer-offline",
                            "--ignore-scripts",
                            "--no-audit"))
                    .orFail("npm install");
            return Command.run(
                            List.of("sh", "-c", "tar -cz -C \"$0\" node_modules | base64 -w 0", directory.toString()))
                    .orFail("tar")
                    .text()
                    .strip();
        } finally {
            Command.run(List.of("rm", "-rf", directory.toString()));
        }
    }
}
