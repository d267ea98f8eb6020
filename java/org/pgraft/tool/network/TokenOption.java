package org.pgraft.tool.network;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.pgraft.tool.cli.Terminal;
import org.pgraft.tool.machine.PathTrust;
import picocli.CommandLine.Option;

/** The option of the commands that need a {@link Token}. */
public final class TokenOption {
    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "Read the token from this file; - is the standard input.")
    private Path file;

    /** Whether the command line names a file. */
    public boolean isGiven() {
        return file != null;
    }

    /** Reads the file, or asks the user. Call it before the tool gives up root, which may own the file. */
    public Token read() throws IOException {
        if (file == null) {
            return Token.parse(Terminal.secret("Token", "--token-file"));
        }
        try (InputStream in = file.toString().equals("-") ? System.in : PathTrust.open(file)) {
            return Token.parse(new String(in.readNBytes(1000), StandardCharsets.US_ASCII));
        }
    }
}
