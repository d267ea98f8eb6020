package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.tool.cli.ToolException;
import picocli.CommandLine.Option;

/** The value of {@code PGRAFT_SECRET}, for members that cannot share a volume. */
final class ContainerSecret {
    /** Anybody who sees a certificate can try to guess the secret. */
    private static final int LENGTH_MIN = 32;

    @Option(names = "--secret", description = "Derive the credentials from a secret on the standard input.")
    private boolean given;

    /** Empty without the option. */
    Optional<Generation> read() throws IOException {
        if (!given) {
            return Optional.empty();
        }
        final String secret = new String(System.in.readAllBytes(), StandardCharsets.UTF_8).strip();
        if (secret.length() < LENGTH_MIN) {
            throw ToolException.usage(
                    "PGRAFT_SECRET has fewer than " + LENGTH_MIN + " characters",
                    "Use random characters, for example those of: openssl rand -hex 32");
        }
        return Optional.of(Generation.derive(secret));
    }
}
