package org.pgraft.node.tls;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.pgraft.shared.os.ConfigException;

/** Reads a bearer token from a file. */
public final class TokenFile {
    private TokenFile() {}

    /**
     * Returns the content of the file without leading and trailing white space.
     *
     * @throws ConfigException if the file is missing or empty, or if others can read it
     */
    public static String read(Path file) throws ConfigException {
        final String token;
        try {
            SecretFile.check(file, "token file");
            token = Files.readString(file).strip();
        } catch (IOException e) {
            throw FileErrors.unreadable("token file", file, e);
        }
        if (token.isEmpty()) {
            throw new ConfigException("token file \"" + file + "\" is empty", "Write the token to the file.");
        }
        return token;
    }
}
