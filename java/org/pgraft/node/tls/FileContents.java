package org.pgraft.node.tls;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.shared.os.ConfigException;

/**
 * The contents of the files with a certificate and its key, for comparisons. Each promotion causes a reload, and
 * clients would wait while unchanged certificates are verified again. Immutable.
 */
record FileContents(List<ByteBuffer> contents) {
    /**
     * Call this before the files are parsed. If one changes in between, the next reload parses it again.
     *
     * @throws ConfigException if a file cannot be read, or if others can read the key
     */
    static FileContents read(Path key, Path... certificates) throws ConfigException {
        final List<ByteBuffer> contents = new ArrayList<>();
        for (Path file : certificates) {
            try {
                contents.add(ByteBuffer.wrap(Files.readAllBytes(file)));
            } catch (IOException e) {
                throw FileErrors.unreadable("file", file, e);
            }
        }
        try {
            SecretFile.check(key, "private key file");
            contents.add(ByteBuffer.wrap(Files.readAllBytes(key)));
        } catch (IOException e) {
            throw FileErrors.unreadable("file", key, e);
        }
        return new FileContents(List.copyOf(contents));
    }
}
